using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>What a leader knows of the other copies of a forwarded command.</summary>
internal enum ForwardedCopy : byte
{
    /// <summary>No copy has arrived before.</summary>
    First = 0,

    /// <summary>An earlier copy may have been proposed.</summary>
    Later = 1,

    /// <summary>Another copy may have been rejected definitively, so this one must not be proposed.</summary>
    Barred = 2,
}

/// <summary>
/// Tracks the commands that followers have forwarded, so that a leader can tell a follower that a command was certainly not applied (X4). A frame may
/// arrive twice, so such a rejection is definitive only if no other copy of the command has been proposed, and later copies are barred from being
/// proposed. Ids count up from a random start after each startup of a follower. So for each range of ids (their upper 32 bits), it is enough to store
/// the highest id that has arrived and the highest that has been rejected.
/// </summary>
internal sealed class ForwardedCopies
{
    /// <summary>The maximum number of ranges that are tracked in one term. Rejections in further ranges are not definitive.</summary>
    private const int RangesMax = 1024;

    private readonly Dictionary<(NodeId From, ulong Range), (long Seen, long Refused)> _ranges = [];
    private long _term;

    /// <summary>The index of the newest entry of this term that was proposed from a later copy.</summary>
    private long _laterCopyIndex;

    /// <summary>Records a command that has arrived for the term that this node leads, and returns what is known about its other copies.</summary>
    public ForwardedCopy RecordArrival(NodeId from, ulong id, long term)
    {
        if (term != _term)
        {
            _ranges.Clear();
            (_term, _laterCopyIndex) = (term, 0);
        }

        if (!_ranges.TryGetValue((from, id >> 32), out (long Seen, long Refused) range))
        {
            if (_ranges.Count == RangesMax) return ForwardedCopy.Later;
            range = (-1, -1);
        }

        if ((uint)id <= range.Refused) return ForwardedCopy.Barred;
        if ((uint)id <= range.Seen) return ForwardedCopy.Later;
        _ranges[(from, id >> 32)] = ((uint)id, range.Refused);
        return ForwardedCopy.First;
    }

    /// <summary>Whether <see cref="RecordArrival"/> would return <see cref="ForwardedCopy.Barred"/>.</summary>
    public bool IsBarred(NodeId from, ulong id, long term) =>
        term == _term && _ranges.TryGetValue((from, id >> 32), out (long Seen, long Refused) range) && (uint)id <= range.Refused;

    /// <summary>
    /// Records a command that is rejected. Returns false if another copy may have arrived before it, in which case the rejection is not definitive.
    /// </summary>
    public bool TryBarFirst(NodeId from, ulong id, long term)
    {
        if (RecordArrival(from, id, term) != ForwardedCopy.First) return false;
        _ranges[(from, id >> 32)] = ((uint)id, (uint)id);
        return true;
    }

    public void OnLaterCopyProposed(long index) => _laterCopyIndex = index;

    /// <summary>Records that the command's entry at the given index is rejected. Returns false if another copy may follow it in the log.</summary>
    public bool TryBarAfter(long index, NodeId from, ulong id)
    {
        if (index < _laterCopyIndex || !_ranges.TryGetValue((from, id >> 32), out (long Seen, long Refused) range)) return false;
        _ranges[(from, id >> 32)] = (range.Seen, Math.Max(range.Refused, (uint)id));
        return true;
    }
}
