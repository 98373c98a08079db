using DEngine.Core.Nodes.Machines;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Archive;

namespace DEngine.Core.Archive;

/// <summary>
/// Decides when a leader's next full backup is due. Between full backups, the archive receives runs, which are files of consecutive log entries. The tip is
/// the last entry that the archive covers.
/// </summary>
/// <param name="raft">Provides the size of the state.</param>
/// <param name="applier">Provides the time and the date.</param>
/// <param name="machines">The manager of the named state machines, or null if the node has none.</param>
/// <param name="options">Provides the interval and the size threshold.</param>
internal sealed class FullBackupSchedule(RaftNode raft, Applier applier, MachineManager? machines, ArchiveOptions options)
{
    /// <summary>A full backup is needed when the runs since the last one exceed this multiple of the state's size.</summary>
    private const int RunBytesPerStateByte = 4;

    private long _bytesSince;

    /// <summary>An index up to which the archive has a corrupted file. A listing does not detect corruption.</summary>
    private long _corruptedIndex;

    /// <summary>The newest full backup if the runs lead from it to the tip, or null if a new one is needed.</summary>
    public ArchivePoint? Newest { get; private set; }

    /// <summary>The time since which a full backup has been due, or null if none is due.</summary>
    public TimeSpan? DueSince { get; private set; }

    /// <summary>
    /// Whether a state machine needs a new full backup. After its version was upgraded, a command was skipped or another state was adopted, later code may be
    /// unable to replay the earlier commands, so a restore must not begin before that entry (B6). A replica that is not running yet is ignored, because it
    /// would only save its old state and those commands again.
    /// </summary>
    public bool IsNeededByMachines
    {
        get
        {
            foreach (Replica replica in machines is null ? default : machines.Set.Replicas)
            {
                if (replica.IsRunning && replica.RedefinedIndex > Newest?.Index && replica.Backlog?.Holds(replica.RedefinedIndex) != true) return true;
            }

            return false;
        }
    }

    /// <summary>
    /// The total size of runs after which a full backup is due. A restore keeps the commands of state machines in memory, so a cluster that has any state
    /// machines takes its backups sooner.
    /// </summary>
    private long BytesBetweenMax => Math.Max(
        options.BytesBetweenFullsMin / (machines is { Set.Replicas.IsEmpty: false } ? 16 : 1), RunBytesPerStateByte * raft.Resources.StateBytes);

    public void Tick(long lastWriteIndex, TimeSpan now) => DueSince = IsDue(lastWriteIndex) ? DueSince ?? now : null;

    public void BeginTerm() => (Newest, DueSince, _corruptedIndex) = (null, null, 0);

    public void OnCorrupted(long lastIndex) => _corruptedIndex = Math.Max(_corruptedIndex, lastIndex);

    public void OnRun(long bytes) => _bytesSince += bytes;

    public void OnWritten(ArchivePoint full) => (Newest, _bytesSince, DueSince) = (full, 0, null);

    public void OnListed(ArchivePoint full, long bytesSince) => (Newest, _bytesSince) = (full, bytesSince);

    /// <summary>Records that the runs no longer lead from any backup to the tip.</summary>
    public void OnHole() => Newest = null;

    /// <summary>
    /// Returns whether a full backup is due. An idle cluster takes none, because its last backup still has its state. Elapsed time pauses while a cluster is
    /// down, and the date may be set back, so the interval may expire on either clock.
    /// </summary>
    private bool IsDue(long lastWriteIndex) => Newest is not { } full || full.Index < _corruptedIndex || IsNeededByMachines
        || (applier.AppliedIndex > full.Index && _bytesSince > BytesBetweenMax)
        || (lastWriteIndex > full.Index
            && (applier.Time - full.Time >= options.FullInterval || applier.DateMs - full.DateMs >= options.FullInterval.TotalMilliseconds));
}
