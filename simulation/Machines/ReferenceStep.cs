using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>What the <see cref="ReferenceReplica"/> has made of one entry. Every node must come to the same.</summary>
/// <param name="Context">Of the entry.</param>
/// <param name="Command">As the workload has drawn it; empty if it is no command.</param>
/// <param name="Reply">As the state machine has written it.</param>
/// <param name="Events">For the node's own watchers.</param>
/// <param name="Digest">Of the state after the entry.</param>
internal sealed record ReferenceStep(ApplyContext Context, byte[] Command, byte[] Reply, IReadOnlyList<StateMachineEvent> Events, ulong Digest);
