using System.Runtime.InteropServices;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Replication;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>
/// A gap that damage has left in the log is filled by peers, with a leader or without one (Y5). Until then the node is recovering like any that lacks
/// something; if a leader is quicker, what is behind the gap is forgotten, because the leader's entries take its place.
/// <para>Where more may be missing than the gap, filling it does not end the recovery. But the log goes further then, should its end be gone everywhere and an
/// operator accept that. So earlier gaps are asked for too, in case no node can fill the last one.</para>
/// </summary>
public sealed partial class Node
{
    private readonly List<Entry> _fillEntries = [];
    private readonly List<LogFill> _earlierFills = [];

    /// <summary>What this node can read behind its first gap, for others; as long as it lacks something itself.</summary>
    private IReadOnlyList<LogPiece> _pieces = [];
    private readonly bool _mayBeFilled;
    private LogFill? _fill;

    /// <summary>The furthest entries that follow on the log and are not in it. They wait for an accepted loss: written, they would end the filling.</summary>
    private List<Entry>? _joined;
    private TimeSpan _nextFillAt;

    /// <summary>A gap in the log may be filled by peers.</summary>
    public bool IsFilling => _fill is not null;

    /// <summary>The last entry that can be read behind a gap; 0: there is none.</summary>
    public long ReadableIndex => _pieces.Count > 0 ? _pieces.Max(piece => piece.Last.Index) : 0;

    /// <summary>
    /// The directory may hold the last copy of what this node cannot use: a checkpoint that was set aside, its pages, and the log that was cut. So the node
    /// writes no snapshot and deletes no file until a leader can give it something better, or an operator accepts the loss.
    /// </summary>
    private bool KeepsAllFiles => _raft.Recovery == RecoveryReason.Damaged && !_mayBeFilled && !_raft.Counts && _raft.Leader.IsNone;

    /// <summary>What <see cref="AcceptLoss"/> would answer now, and what it would cost. Changes nothing.</summary>
    internal (LossAnswer Answer, LossCost Cost) PreviewLoss(ReadOnlySpan<NodeId> givenUp)
    {
        StopFillingIfReplaced(_raft.Effects.Persist);
        List<Entry> joined = _joined is { } entries && _raft.MayExtend(entries) ? entries : [];
        LogPosition own = joined is [.., var last] ? last.Position : _raft.Log.Last;
        LossAnswer answer = _raft.PreviewLoss(own, givenUp);
        bool emptiesStore = answer.Outcome == LossOutcome.Accepted && answer.Longest == Id && _raft.Recovery == RecoveryReason.Damaged
            && !HoldsData && !joined.Exists(static entry => entry.Kind == EntryKind.Command);
        return (answer, new LossCost(own.Index, ReadableIndex, emptiesStore));
    }

    /// <summary>A key, an application's state, or a command that may make one.</summary>
    private bool HoldsData
    {
        get
        {
            if (Store?.Keys.Live.Count > 0 || (AppliedIndex > 0 && (Store is null || _machineHolder is { Set.Program.Count: > 0 }))) return true;
            for (long index = AppliedIndex + 1; index <= _raft.Log.LastIndex; index++)
            {
                if (_raft.Log[index].Kind == EntryKind.Command) return true;
            }

            return false;
        }
    }

    private void BeginFilling()
    {
        if (_pieces.Count == 0) return;
        LogPiece end = _mayBeFilled ? _pieces[^1] : _pieces.MaxBy(piece => piece.Last)!;
        _fill = new LogFill(_pieces, end);
        _earlierFills.AddRange(_pieces.Where(piece => piece != end && piece.Last > _raft.Log.Last).Select(piece => new LogFill(_pieces, piece)));
    }

    /// <summary>Asks all peers, again and again: one that has the missing entries may come back later, and any message may be lost.</summary>
    private void AskForFill(TimeSpan now)
    {
        if (!_raft.IsRecovering) (_pieces, _joined) = ([], null);
        if (_fill is null) _earlierFills.Clear();
        if (_fill is null || now < _nextFillAt) return;
        _nextFillAt = now + _options.Raft.ElectionTimeoutMin;
        foreach (PeerProgress peer in _raft.Peers) AskForFill(peer.Id, _fill);
        foreach (LogFill earlier in _earlierFills)
        {
            foreach (PeerProgress peer in _raft.Peers) AskForFill(peer.Id, earlier);
        }
    }

    private void AskForFill(NodeId peer, LogFill fill) => _sender.Send(peer, fill.Ask(_raft.Log));

    /// <summary>What a leader gives takes the place of what is behind the gap; so does whatever else changes the log.</summary>
    private void StopFillingIfReplaced(PersistBatch batch)
    {
        if (!_raft.IsRecovering || batch.EntryCount > 0 || batch.TruncateFrom is not null) (_fill, _joined) = (null, null);
    }

    private void OnFillRequest(NodeId from, in FillRequest request)
    {
        if (!LogFill.TryAnswer(request, _raft.Log, _pieces, _options.Raft.AppendBytesMax, _fillEntries, out LogPosition previous)) return;
        if (_fillEntries.Exists(entry => entry.Kind == EntryKind.Omitted)) return;
        _sender.Send(from, new FillAnswer(request.Anchor, previous, _fillEntries.Count), new(CollectionsMarshal.AsSpan(_fillEntries)));
        _fillEntries.Clear();
    }

    private void OnFillAnswer(NodeId from, in FillAnswer answer, ReadOnlySpan<Entry> entries, TimeSpan now)
    {
        if (_raft.TakeWitnessed(from, answer.Previous, entries, now)) return;
        StopFillingIfReplaced(_raft.Effects.Persist);
        if (_fill is not { } fill || _raft.RefusesMembers(from, entries) || _raft.RefusesOmitted(from, entries)) return;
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
