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
/// Asks peers for the entries of a gap that damage has left in the log, with a leader or without one (Y5). The node is recovering meanwhile. If a leader is
/// quicker, its entries take the place of those behind the gap.
/// <para>If the end of the log may be missing too, a filled gap does not end the recovery. It still saves entries when no node has that end and an operator
/// accepts the loss. So earlier gaps are asked for as well, in case no node can fill the last one.</para>
/// </summary>
internal sealed class GapFiller
{
    private readonly RaftNode _raft;
    private readonly MessageSender _sender;
    private readonly RaftOptions _options;
    private readonly List<Entry> _fillEntries = [];
    private readonly List<LogFill> _earlierFills = [];

    /// <summary>Nothing is missing but the gaps, so filling them ends the recovery.</summary>
    private readonly bool _mayBeFilled;
    private readonly LogPosition _lastAtStart;

    /// <summary>The entries that this node can read behind its first gap. It gives them to peers for as long as it is recovering.</summary>
    private IReadOnlyList<LogPiece> _pieces;
    private LogFill? _fill;

    /// <summary>The furthest entries that follow on the log and are not in it. They wait for an accepted loss: written, they would end the filling.</summary>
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

    /// <summary>When <see cref="AskIfDue"/> next has something to do; null: never.</summary>
    public TimeSpan? NextDeadline => IsFilling ? _nextFillAt : null;

    /// <summary>A gap in the log may be filled by peers.</summary>
    public bool IsFilling => _fill is not null;

    /// <summary>The last entry that can be read behind a gap; 0: there is none.</summary>
    public long ReadableIndex => _pieces.Count > 0 ? _pieces.Max(piece => piece.Last.Index) : 0;

    /// <summary>
    /// The directory may hold the last copy of what this node cannot use: a checkpoint that was set aside, its pages, and the log that was cut. So the node
    /// writes no snapshot and deletes no file until a leader gives it something better, or an operator accepts the loss.
    /// </summary>
    public bool KeepsAllFiles => _raft.Recovery == RecoveryReason.Damaged && !_mayBeFilled && !_raft.Counts && !IsLeaderRepairing;

    /// <summary>
    /// A heartbeat is not enough, because its sender may fail before it has sent any data. But a node that is short of disk space has to delete files before
    /// it can take that data.
    /// </summary>
    private bool IsLeaderRepairing => !_raft.Leader.IsNone && (_raft.Log.Last != _lastAtStart || _raft.IsRoomShort);

    /// <summary>Passes an operator's order on to Raft. The entries that peers have filled in join the log first, so they are not lost.</summary>
    public LossAnswer AcceptLoss(ReadOnlySpan<NodeId> givenUp, TimeSpan now)
    {
        StopIfReplaced();
        if (_joined is { } joined && _raft.WouldAcceptLoss(givenUp)) _raft.TryExtend(joined, now);
        return _raft.AcceptLoss(now, givenUp);
    }

    /// <summary>What <see cref="AcceptLoss"/> would answer now, and what it would cost.</summary>
    /// <param name="givenUp">As in the order.</param>
    /// <param name="holdsData">The node has a key, an application's state, or a command that may make one.</param>
    public (LossAnswer Answer, LossCost Cost) PreviewLoss(ReadOnlySpan<NodeId> givenUp, bool holdsData)
    {
        StopIfReplaced();
        List<Entry> joined = _joined is { } entries && _raft.MayExtend(entries) ? entries : [];
        LogPosition own = joined is [.., var last] ? last.Position : _raft.Log.Last;
        LossAnswer answer = _raft.PreviewLoss(own, givenUp);
        bool goesOnWithOwnLog = answer.Outcome == LossOutcome.Accepted && answer.Longest == _raft.Id;
        bool hasNothingLeft = !holdsData && !joined.Exists(static entry => entry.Kind == EntryKind.Command);
        bool emptiesStore = goesOnWithOwnLog && hasNothingLeft && _raft.Recovery == RecoveryReason.Damaged;
        return (answer, new LossCost(own.Index, ReadableIndex, emptiesStore));
    }

    /// <summary>Asks all peers, again and again: one that has the missing entries may come back later, and any message may be lost.</summary>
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

    private void AskForFill(NodeId peer, LogFill fill) => _sender.Send(peer, fill.Ask(_raft.Log));

    /// <summary>Gives the gap up if this pass has changed the log: the new entries take the place of those behind the gap.</summary>
    public void StopIfReplaced()
    {
        PersistBatch batch = _raft.Effects.Persist;
        if (!_raft.IsRecovering || batch.EntryCount > 0 || batch.TruncateFrom is not null) (_fill, _joined) = (null, null);
    }

    public void OnRequest(NodeId from, in FillRequest request)
    {
        if (!LogFill.TryAnswer(request, _raft.Log, _pieces, _options.AppendBytesMax, _fillEntries, out LogPosition previous)) return;
        if (_fillEntries.Exists(entry => entry.Kind == EntryKind.Omitted)) return;
        _sender.Send(from, new FillAnswer(request.Anchor, previous, _fillEntries.Count), new(CollectionsMarshal.AsSpan(_fillEntries)));
        _fillEntries.Clear();
    }

    public void OnAnswer(NodeId from, in FillAnswer answer, ReadOnlySpan<Entry> entries, TimeSpan now)
    {
        if (_raft.TakeWitnessed(from, answer.Previous, entries, now)) return;
        StopIfReplaced();
        if (_fill is not { } fill || !_raft.ValidateFill(from, entries)) return;
        TakeForEarlierGaps(from, answer, entries);
        switch (fill.Take(answer, entries, _raft.Log))
        {
            case FillProgress.None:
                break;
            case FillProgress.Some:
                AskForFill(from, fill);
                break;
            case FillProgress.Complete:
                if (_mayBeFilled) _raft.TryFill(fill.Fills(_raft.Log), fill.Behind, now);
                else _raft.TryExtend(_joined = [.. fill.Fills(_raft.Log), .. fill.Behind], now);
                _fill = null;
                break;
            case FillProgress.Impossible:
                _fill = null;
                break;
            default:
                Invariant.Broken("unknown progress of a fill");
                break;
        }
    }

    private void TakeForEarlierGaps(NodeId from, in FillAnswer answer, ReadOnlySpan<Entry> entries)
    {
        for (int i = _earlierFills.Count - 1; i >= 0; i--)
        {
            LogFill fill = _earlierFills[i];
            FillProgress progress = fill.Take(answer, entries, _raft.Log);
            if (progress == FillProgress.Some) AskForFill(from, fill);
            if (progress is FillProgress.None or FillProgress.Some) continue;
            _earlierFills.RemoveAt(i);
            if (progress == FillProgress.Complete && !(_joined?[^1].Position >= fill.Behind[^1].Position)) _joined = [.. fill.Fills(_raft.Log), .. fill.Behind];
        }
    }
}
