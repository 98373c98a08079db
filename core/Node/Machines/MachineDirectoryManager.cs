using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>Polls the health of a durable state machine's files, reopens them after a transient failure, and deletes unused ones.</summary>
/// <param name="replica">The replica of the state machine.</param>
/// <param name="directories">Its directories.</param>
/// <param name="port">Runs the deletions.</param>
/// <param name="pause">The first pause between two attempts to open the files, which doubles with each attempt.</param>
internal sealed class MachineDirectoryManager(Replica replica, DirectoryTracker directories, ISnapshotPort port, TimeSpan pause)
{
    private const int PausesDoubledMax = 4;

    private TimeSpan _retryAt;
    private TimeSpan _deleteAt;
    private int _retries;

    /// <param name="applied">The newest entry that the node has applied.</param>
    /// <param name="isFetching">A peer is sending its state, which an attempt to open the files would interrupt.</param>
    /// <param name="now">The current time.</param>
    public void Tick(LogPosition applied, bool isFetching, TimeSpan now)
    {
        directories.CheckInvariants(replica.LastGoodState?.Header.Files?.Directory);
        replica.CheckFiles(applied);
        if (replica.IsRunning && now - _retryAt > pause * (1 << PausesDoubledMax)) _retries = 0;
        if (replica.MayRetry && !isFetching && now >= _retryAt)
        {
            _retryAt = now + (pause * (1 << Math.Min(_retries++, PausesDoubledMax)));
            replica.Rebuild();
        }

        if (now < _deleteAt || directories.BeginDeletion() is not { } deletion) return;
        _deleteAt = now + (pause / 4);
        port.Submit(new MachineJobRequest(deletion));
    }
}
