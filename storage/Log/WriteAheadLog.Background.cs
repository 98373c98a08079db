using DEngine.Core.Persistence;

namespace DEngine.Storage.Wal;

/// <content>
/// A sync on another thread. It covers only what was written before it began. Later records, and the commit index that came with them, may or may not be
/// durable when it ends.
/// </content>
public sealed partial class WriteAheadLog : IBackgroundSync
{
    /// <summary>
    /// The log's end and commit index when the background sync began. It is null if no such sync is in progress, or if a later sync on this thread has already
    /// made more durable.
    /// </summary>
    private (LogAddress End, long Committed)? _background;

    void IBackgroundSync.BeginSync(ISyncThread thread)
    {
        OpenSegment segment = Usable();
        try
        {
            _background = (segment.End, _committed);
            segment.BeginSync(thread);
        }
        catch (IOException)
        {
            Fail();
            throw;
        }
    }

    void IBackgroundSync.EndSync()
    {
        OpenSegment segment = Usable();
        if (_background is not var (end, committed)) return;
        _background = null;
        try
        {
            segment.WaitForSync();
            _syncedThrough = end;
            RecordComplete();
            RecordDurableEnd(mustSync: false, committed);
        }
        catch (IOException)
        {
            Fail();
            throw;
        }
    }
}
