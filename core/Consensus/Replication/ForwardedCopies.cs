using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>What a leader knows of the other copies of a forwarded command.</summary>
internal enum ForwardedCopy : byte
{
    /// <summary>None has come before.</summary>
    First = 0,

    /// <summary>One may have been proposed.</summary>
    Later = 1,

    /// <summary>One may have been refused for good, so this one must not be proposed.</summary>
    Barred = 2,
}

/// <summary>
/// Lets a leader refuse a forwarded command for certain, although its frame may come twice (X4). Ids count up from a random start in each life of a follower,
/// so two numbers for each range of ids are enough.
/// </summary>
internal sealed class ForwardedCopies
{
    /// <summary>Beyond so many in one term, refusals in further ranges are not certain.</summary>
    private const int RangesMax = 1024;

    private readonly Dictionary<(NodeId From, ulong Range), (long Seen, long Refused)> _ranges = [];
    private long _term;

    /// <summary>Index of the newest entry of this term that a later copy has made.</summary>
    private long _laterCopyIndex;

    /// <summary>A command has come that is meant for this term, which this node leads.</summary>
    public ForwardedCopy Note(NodeId from, ulong id, long term)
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

    /// <summary>Whether <see cref="Note"/> would answer <see cref="ForwardedCopy.Barred"/>.</summary>
    public bool IsBarred(NodeId from, ulong id, long term) =>
        term == _term && _ranges.TryGetValue((from, id >> 32), out (long Seen, long Refused) range) && (uint)id <= range.Refused;

    /// <summary>Notes a command that is refused. False: another copy may have come before it, so the refusal is not certain.</summary>
    public bool TryBarFirst(NodeId from, ulong id, long term)
    {
        if (Note(from, id, term) != ForwardedCopy.First) return false;
        _ranges[(from, id >> 32)] = ((uint)id, (uint)id);
        return true;
    }

    public void OnLaterCopyProposed(long index) => _laterCopyIndex = index;

    /// <summary>The command's entry at this index is refused. False: another copy may follow it in the log.</summary>
    public bool TryBarBehind(long index, NodeId from, ulong id)
    {
        if (index < _laterCopyIndex || !_ranges.TryGetValue((from, id >> 32), out (long Seen, long Refused) range)) return false;
        _ranges[(from, id >> 32)] = (range.Seen, Math.Max(range.Refused, (uint)id));
        return true;
    }
}
