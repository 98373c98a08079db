using DEngine.Core.Log;
using DEngine.Protocol.Log;

namespace DEngine.Core.Archive;

/// <summary>
/// Finds the last applied entry that a restore would miss. An idle cluster with services appends a no-op every few seconds, only to record elapsed time, and
/// those can wait. The first entry of a term counts as a write.
/// </summary>
internal sealed class LastWrite
{
    private long _seenIndex;

    public long Index { get; private set; }

    /// <summary>Advances to the applied index. An entry that has left the log before it was examined counts as a write.</summary>
    public void Follow(RaftLog log, long appliedIndex)
    {
        long index = appliedIndex;
        while (index > _seenIndex && index >= log.FirstIndex && index <= log.LastIndex && IsIdle(log, log[index])) index--;
        if (index > _seenIndex) Index = index;
        _seenIndex = appliedIndex;
    }

    private static bool IsIdle(RaftLog log, in Entry entry) =>
        entry.Kind == EntryKind.Noop && entry.Term == (entry.Index == log.FirstIndex ? log.Base.Term : log[entry.Index - 1].Term);
}
