using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios;

/// <summary>One executable line of a scenario.</summary>
/// <param name="Line">The one-based line number.</param>
/// <param name="At">The time to advance to before the statement is executed, or null to execute it immediately.</param>
internal abstract record Statement(int Line, TimeSpan? At);

/// <summary>Applies a step to the world.</summary>
internal sealed record DoStatement(int Line, TimeSpan? At, Step Step) : Statement(Line, At);

/// <summary>Makes a node campaign, and waits until it leads.</summary>
internal sealed record ElectStatement(int Line, TimeSpan? At, int Node) : Statement(Line, At);

/// <summary>Makes a node campaign, by advancing its clock to the end of its election timeout.</summary>
internal sealed record CampaignStatement(int Line, TimeSpan? At, int Node) : Statement(Line, At);

/// <summary>Resets the counts of frames and new leaders.</summary>
internal sealed record CountStatement(int Line, TimeSpan? At) : Statement(Line, At);

/// <summary>
/// Ends the scenario in the same way as a random run. All faults end, except that the nodes named in <c>leaving</c> clauses stay in the given state.
/// The cluster must then make progress, settle and stay stable.
/// </summary>
internal sealed record FinishStatement(int Line, TimeSpan? At, IReadOnlyDictionary<int, FinalState> Left) : Statement(Line, At);
