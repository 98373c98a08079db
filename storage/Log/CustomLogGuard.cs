using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage;

/// <summary>
/// Ties a custom log storage, which the host provides, to the data directory. The two may be on different media, so either can be lost on its own. A node that
/// kept its identity and lost its log could vote twice in a term (Z4). Two empty marker files in the directory let startup detect that.
/// </summary>
/// <param name="log">The log storage, which must not be open yet. This object disposes of it.</param>
/// <param name="disk">The data directory.</param>
internal sealed class CustomLogGuard(ILogStorage log, IDisk disk) : ILogStorage
{
    /// <summary>Marks that the directory started with an empty custom log.</summary>
    private const string BegunName = "identity.own-log";

    /// <summary>Marks that the custom log has held a term or an entry. It is created before the first of them is acknowledged.</summary>
    private const string UsedName = "identity.own-log-used";

    private bool _hasContent;
    private bool _isMarkedUsed;

    public long FreeBytes => log.FreeBytes;

    public static bool IsIn(IDisk disk) => disk.Exists(BegunName);

    public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default)
    {
        LogRecovery found = log.Open(onEntry, snapshot);
        _hasContent = found.HardState.Term > 0 || found.LastPosition.Index > 0 || found.DroppedBefore > 1;
        if (_hasContent && !IsIn(disk))
        {
            throw new ForeignStorageException(
                "The custom log storage contains a log, but the data directory is new. Either the directory was lost, or the log belongs to another node. "
                + "Restore the directory, or give the node its own log. If the directory is lost and the other members have a leader, empty the log storage "
                + "too, start the node, and replace the member.");
        }

        if (!_hasContent && found.Recovery == RecoveryReason.None && disk.Exists(UsedName))
        {
            throw new StorageDamagedException(
                "The custom log storage is empty, but the data directory shows that it used to contain a log. The node cannot start, because it would forget "
                + "its votes. Restore the log. If it is lost and the other members have a leader, empty the data directory too, start the node, and replace "
                + "the member.");
        }

        Mark(BegunName);
        MarkIfUsed();
        return found;
    }

    public void Write(PersistBatch batch)
    {
        log.Write(batch);
        _hasContent |= batch.HardState is { Term: > 0 } || batch.EntryCount > 0;
    }

    public void Sync()
    {
        log.Sync();
        MarkIfUsed();
    }

    public void Finish() => log.Finish();

    public void GiveBack() => log.GiveBack();

    public ScrubStep Scrub(int bytesMax) => log.Scrub(bytesMax);

    public void Dispose() => log.Dispose();

    private void MarkIfUsed()
    {
        if (!_hasContent || _isMarkedUsed) return;
        Mark(UsedName);
        _isMarkedUsed = true;
    }

    private void Mark(string name)
    {
        if (!disk.Exists(name))
        {
            using IDiskFile file = disk.Create(name);
            file.Sync();
        }

        disk.SyncDirectory();
    }
}
