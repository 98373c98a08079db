using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>The <see cref="ReferenceReplica"/>'s result for one entry. Every node must produce the same result.</summary>
/// <param name="Context">The entry's context.</param>
/// <param name="Command">The command as the workload generated it, or empty if the entry is not a command.</param>
/// <param name="Reply">The reply as the state machine wrote it.</param>
/// <param name="Events">The events for the node's own watchers.</param>
/// <param name="Digest">The digest of the state after the entry.</param>
internal sealed record ReferenceStep(ApplyContext Context, byte[] Command, byte[] Reply, IReadOnlyList<StateMachineEvent> Events, ulong Digest);
