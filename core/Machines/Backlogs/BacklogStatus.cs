namespace DEngine.Core.StateMachine.Replicas;

/// <summary>Describes a database's backlog for operators.</summary>
/// <param name="Count">The number of steps that are waiting or running.</param>
/// <param name="RunningIndex">The entry of the running step, or 0 if there is none.</param>
/// <param name="RunningTime">How long that step has been running, to within a heartbeat interval.</param>
internal sealed record BacklogStatus(int Count, long RunningIndex, TimeSpan RunningTime)
{
    public static BacklogStatus Empty { get; } = new(0, 0, TimeSpan.Zero);
}
