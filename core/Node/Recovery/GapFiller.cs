using System.Runtime.InteropServices;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>
/// Requests from peers the entries of a gap that corruption has left in the log, whether or not there is a leader (Y5). The node is recovering in the meantime.
/// If a leader is quicker, its entries replace those after the gap.
/// <para>
/// If the end of the log may also be missing, filling the gap does not end the recovery. It still saves entries if no node has that end and an operator accepts
/// the data loss. Earlier gaps are therefore requested too, in case no node can fill the last one.
/// </para>
/// </summary>
internal sealed class GapFiller
{
    private readonly RaftNode _raft;
    private readonly MessageSender _sender;
    private readonly RaftOptions _options;
    private readonly List<Entry> _fillEntries = [];
    private readonly List<LogFill> _earlierFills = [];

    /// <summary>Whether only the gaps are missing, so that filling them ends the recovery.</summary>
    private readonly bool _mayBeFilled;
    private readonly LogPosition _lastAtStart;

    /// <summary>The entries that this node can read after its first gap. It serves them to peers for as long as it is recovering.</summary>
    private IReadOnlyList<LogPiece> _pieces;
    private LogFill? _fill;

    /// <summary>
    /// The furthest-reaching sequence of repaired entries that continues the log but is not in it yet. These entries are added only when a data loss is
    /// accepted, because writing them earlier would end the repair of the remaining gaps.
    /// </summary>
    private List<Entry>? _joined;
    private TimeSpan _nextFillAt;

    public GapFiller(RaftNode raft, MessageSender sender, in NodeStart start, TimeSpan now)
    {
        (_raft, _sender, _options, _mayBeFilled, _nextFillAt) = (raft, sender, start.Options.Raft, start.MayBeFilled, now);
        _lastAtStart = raft.Log.Last;
        _pieces = raft.IsRecovering ? [.. (start.Pieces ?? []).Select(piece => new LogPiece(piece))] : [];
        if (_pieces.Count == 0) return;
        LogPiece end = _mayBeFilled ? _pieces[^1] : _pieces.MaxBy(piece => piece.Last)!;
        _fill = new LogFill(_pieces, end);
        _earlierFills.AddRange(_pieces.Where(piece => piece != end && piece.Last > raft.Log.Last).Select(piece => new LogFill(_pieces, piece)));
    }

    /// <summary>When <see cref="AskIfDue"/> next has work to do, or null if it has none.</summary>
    public TimeSpan? NextDeadline => IsFilling ? _nextFillAt : null;

    /// <summary>Whether the log has a gap that peers may still fill.</summary>
    public bool IsFilling => _fill is not null;

    /// <summary>The index of the last entry that can be read after a gap, or 0 if there is none.</summary>
    public long ReadableIndex => _pieces.Count > 0 ? _pieces.Max(piece => piece.Last.Index) : 0;

    /// <summary>
    /// Whether the node must write no snapshot and delete no file, because the directory may hold the last copy of data that this node cannot use: a checkpoint
    /// that was set aside, its pages, and the truncated log. This lasts until a leader sends better data, or an operator accepts the data loss.
    /// </summary>
    public bool KeepsAllFiles => _raft.Recovery == RecoveryReason.Damaged && !_mayBeFilled && !_raft.Counts && !IsLeaderRepairing;

    /// <summary>
    /// Whether a leader has started to repair this node. A heartbeat is not enough, because its sender may fail before it sends any data. But a node that is
    /// short of disk space has to delete files before it can accept that data.
    /// </summary>
    private bool IsLeaderRepairing => !_raft.Leader.IsNone && (_raft.Log.Last != _lastAtStart || _raft.IsRoomShort);

    /// <summary>
    /// Passes an operator's request to accept a data loss on to Raft. The entries that peers have supplied are added to the log first, so that they are not
    /// lost.
    /// </summary>
    public LossDecision AcceptLoss(ReadOnlySpan<NodeId> givenUp, TimeSpan now)
    {
        StopIfReplaced();
        if (_joined is { } joined && _raft.WouldAcceptLoss(givenUp)) _raft.TryExtend(joined, now);
        return _raft.AcceptLoss(now, givenUp);
    }

    /// <summary>Returns what <see cref="AcceptLoss"/> would return now, and what it would cost.</summary>
    /// <param name="givenUp">The nodes that the admin request gives up.</param>
    /// <param name="holdsData">Whether the node has a key, an application's state, or a command that may create one.</param>
    public (LossDecision Answer, LossCost Cost) PreviewLoss(ReadOnlySpan<NodeId> givenUp, bool holdsData)
    {
        StopIfReplaced();
        List<Entry> joined = _joined is { } entries && _raft.MayExtend(entries) ? entries : [];
        LogPosition own = joined is [.., var last] ? last.Position : _raft.Log.Last;
        LossDecision preview = _raft.PreviewLoss(own, givenUp);
        bool goesOnWithOwnLog = preview.Outcome == LossOutcome.Accepted && preview.Longest == _raft.Id;
        bool hasNothingLeft = !holdsData && !joined.Exists(static entry => entry.Kind == EntryKind.Command);
        bool emptiesStore = goesOnWithOwnLog && hasNothingLeft && _raft.Recovery == RecoveryReason.Damaged;
        return (preview, new LossCost(own.Index, ReadableIndex, emptiesStore));
    }

    /// <summary>
    /// Requests the missing entries from all peers, repeatedly, because a peer that has them may come back later, and any message may be lost.
    /// </summary>
    public void AskIfDue(TimeSpan now)
    {
        if (!_raft.IsRecovering) (_pieces, _joined) = ([], null);
        if (_fill is null) _earlierFills.Clear();
        if (_fill is null || now < _nextFillAt) return;
        _nextFillAt = now + _options.ElectionTimeoutMin;
        foreach (PeerProgress peer in _raft.Peers) AskForFill(peer.Id, _fill);
        foreach (LogFill earlier in _earlierFills)
        {
            foreach (PeerProgress peer in _raft.Peers) AskForFill(peer.Id, earlier);
        }
    }

    private void AskForFill(NodeId peer, LogFill fill) => _sender.Send(peer, fill.CreateRequest(_raft.Log));

    /// <summary>Abandons the gap repair if this pass has changed the log, because the new entries replace those after the gap.</summary>
    public void StopIfReplaced()
    {
        PersistBatch batch = _raft.Effects.Persist;
        if (!_raft.IsRecovering || batch.EntryCount > 0 || batch.TruncateFrom is not null) (_fill, _joined) = (null, null);
    }

    public void OnRequest(NodeId from, in FillRequest request)
    {
        if (!LogFill.TryCreateResponse(request, _raft.Log, _pieces, _options.AppendBytesMax, _fillEntries, out LogPosition previous)) return;
        if (_fillEntries.Exists(entry => entry.Kind == EntryKind.Omitted)) return;
        _sender.Send(from, new FillAnswer(request.Anchor, previous, _fillEntries.Count), new(CollectionsMarshal.AsSpan(_fillEntries)));
        _fillEntries.Clear();
    }

    public void OnResponse(NodeId from, in FillAnswer preview, ReadOnlySpan<Entry> entries, TimeSpan now)
    {
        if (_raft.TakeWitnessed(from, preview.Previous, entries, now)) return;
        StopIfReplaced();
        if (_fill is not { } fill || !_raft.ValidateRepairEntries(from, entries)) return;
        TakeForEarlierGaps(from, preview, entries);
        switch (fill.Take(preview, entries, _raft.Log))
        {
            case FillProgress.None:
                break;
            case FillProgress.Some:
                AskForFill(from, fill);
                break;
            case FillProgress.Complete:
                if (_mayBeFilled) _raft.TryFill(fill.GetEntriesToRestore(_raft.Log), fill.EntriesAfterGap, now);
                else _raft.TryExtend(_joined = [.. fill.GetEntriesToRestore(_raft.Log), .. fill.EntriesAfterGap], now);
                _fill = null;
                break;
            case FillProgress.Impossible:
                _fill = null;
                break;
            default:
                Invariant.Broken("unknown progress of a log repair");
                break;
        }
    }

    private void TakeForEarlierGaps(NodeId from, in FillAnswer preview, ReadOnlySpan<Entry> entries)
    {
        for (int i = _earlierFills.Count - 1; i >= 0; i--)
        {
            LogFill fill = _earlierFills[i];
            FillProgress progress = fill.Take(preview, entries, _raft.Log);
            if (progress == FillProgress.Some) AskForFill(from, fill);
            if (progress is FillProgress.None or FillProgress.Some) continue;
            _earlierFills.RemoveAt(i);
            if (progress == FillProgress.Complete && !(_joined?[^1].Position >= fill.EntriesAfterGap[^1].Position))
                _joined = [.. fill.GetEntriesToRestore(_raft.Log), .. fill.EntriesAfterGap];
        }
    }
}
