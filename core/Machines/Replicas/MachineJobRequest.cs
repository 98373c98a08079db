using DEngine.Core.StateMachine.Replicas;

namespace DEngine.Core.Snapshots;

/// <summary>Runs a job on the whole state of one state machine. The result is <see cref="SnapshotResult.ForMachine"/>.</summary>
internal sealed record MachineJobRequest(MachineJob Job) : SnapshotRequest;
