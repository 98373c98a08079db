using DEngine.Core.Log;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Invariants.Conduct;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>
/// A node with a gap asks every peer once in each election timeout, and one that has given something again at once; never for what it was given. A peer gives
/// at once as much as its log has and a message takes (Y5).
/// </summary>
internal sealed class FillChecker
{
    private readonly Node _node;
    private readonly RaftOptions _options;
    private readonly HashSet<LogPosition> _asked = [];
    private readonly HashSet<LogPosition> _given = [];
    private TimeSpan? _askedAt;

    /// <param name="node">It has just been started.</param>
    /// <param name="options">Its options.</param>
    public FillChecker(Node node, RaftOptions options)
    {
        (_node, _options) = (node, options);
        if (node.ReadableIndex > 0 && !node.IsFilling) throw Slow("can read entries behind a gap, and does not try to fill it");
    }

    public void OnFrame(in Heard heard, List<Sent> sent)
    {
        List<(NodeId To, FillAnswer Message)> answers = Sent.All<FillAnswer>(sent);
        if (heard.Kind == MessageKind.FillRequest) JudgeAnswer(heard, answers);
        if (heard.Kind != MessageKind.FillAnswer) return;
        FillAnswer answer = heard.As<FillAnswer>();
        if (answer.EntryCount == 0 || !heard.IsValid) _given.Clear();
        else if (_asked.Contains(answer.Anchor)) _given.Add(answer.Anchor);
        _asked.Remove(answer.Anchor);
        foreach ((NodeId to, FillRequest request) in Sent.All<FillRequest>(sent))
        {
            if (to != heard.From || request.Anchor.Index >= answer.Anchor.Index) throw Dear($"asks {to} for {request}, and has got nothing new from it");
            _asked.Add(request.Anchor);
            _given.Remove(request.Anchor);
        }
    }

    public void OnPass(List<Sent> sent, TimeSpan now)
    {
        if (!_node.Raft.IsRecovering && (_node.IsFilling || _node.ReadableIndex > 0)) throw Dear("lacks nothing, and keeps what was behind its gap");
        if (!_node.IsFilling && sent.Count == 0) return;
        List<(NodeId To, FillRequest Message)> requests = Sent.All<FillRequest>(sent);
        bool isDue = _node.IsFilling && !(now - _askedAt < _options.ElectionTimeoutMin);
        if (isDue) _askedAt = now;
        foreach ((NodeId to, FillRequest request) in requests)
        {
            if (!isDue || _given.Contains(request.Anchor)) throw Dear($"asks {to} for {request} again");
            _asked.Add(request.Anchor);
        }

        if (_node.IsFilling && _node.NextDeadline - _askedAt > _options.ElectionTimeoutMin) throw Slow("would sleep through its next request for a fill");
        if (!isDue) return;
        foreach (PeerProgress peer in _node.Raft.Peers)
        {
            if (!requests.Exists(request => request.To == peer.Id)) throw Slow($"does not ask {peer.Id} to fill its gap");
        }
    }

    private void JudgeAnswer(in Heard heard, List<(NodeId To, FillAnswer Message)> answers)
    {
        RaftLog log = _node.Raft.Log;
        (LogPosition anchor, long from) = heard.As<FillRequest>();
        bool isInLog = anchor.Index > log.Base.Index && (log.Contains(anchor) || log.Contains(anchor with { Index = anchor.Index - 1 }));
        if (answers is not [var (to, answer)])
        {
            if (heard.IsValid && isInLog && !_node.Raft.IsWitness) throw Slow($"has what precedes {anchor}, and does not give it to {heard.From}");
            return;
        }

        long first = answer.Previous.Index + 1;
        if (to != heard.From || answer.Anchor != anchor || first < from || (answer.EntryCount == 0 && !answer.KnowsPrevious))
            throw Dear($"gives {to} {answer}, which is of no use to a request for what precedes {anchor}, from {from}");
        if (!isInLog || first <= Math.Max(from, log.FirstIndex)) return;
        long bytes = 0;
        for (long index = first - 1; index < anchor.Index; index++) bytes += log[index].Size;
        if (answer.EntryCount == 0 || bytes <= _options.AppendBytesMax) throw Slow($"keeps entry {first - 1} back from {to}, which has asked for it");
    }

    private ViolationException Dear(string what) => new($"COST {_node.Id} {what}");

    private ViolationException Slow(string what) => new($"WAIT {_node.Id} {what}");
}
