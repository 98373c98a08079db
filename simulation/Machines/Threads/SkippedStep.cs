using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Machines.Threads;

/// <summary>A step of a database that the cluster has decided to skip.</summary>
/// <param name="Index">The step's entry.</param>
/// <param name="Decision">The entry that has decided it.</param>
/// <param name="IsForced">Whether an operator has skipped it, and so has accepted that callers may have seen its effect.</param>
/// <param name="Before">The reference replica up to the decision, which has executed the step, or null if it has not.</param>
internal sealed record SkippedStep(long Index, LogPosition Decision, bool IsForced, ReferenceReplica? Before);
