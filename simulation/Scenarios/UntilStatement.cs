using DEngine.Simulation.Scenarios.Conditions;

namespace DEngine.Simulation.Scenarios;

/// <summary>Lets time pass.</summary>
internal sealed record WaitStatement(int Line, TimeSpan? At, TimeSpan Duration) : Statement(Line, At);

/// <summary>Advances time until a condition holds. The scenario fails if the condition does not hold in time.</summary>
internal sealed record UntilStatement(int Line, TimeSpan? At, Condition Condition, TimeSpan Within) : Statement(Line, At);

/// <summary>Requires a condition to hold now.</summary>
internal sealed record ExpectStatement(int Line, TimeSpan? At, Condition Condition) : Statement(Line, At);

/// <summary>Requires a condition never to hold from now on.</summary>
internal sealed record NeverStatement(int Line, TimeSpan? At, Condition Condition) : Statement(Line, At);
