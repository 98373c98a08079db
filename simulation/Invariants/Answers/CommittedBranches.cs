using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Invariants.Answers;

/// <summary>
/// All that was ever committed. It is one log, until a cluster goes on without committed entries: then a new branch begins behind what has survived. A node
/// that was away may still be on an old one, and is judged by that.
/// </summary>
internal sealed class CommittedBranches(RunPlan plan, RunContents contents)
{
    private readonly List<CommittedStates> _givenUp = [];
    private readonly Dictionary<ulong, LogPosition> _sessions = [];

    /// <summary>Told when another branch has become the current one.</summary>
    public Action? Forked { get; init; }

    /// <summary>The one on which the cluster goes on.</summary>
    public CommittedStates Current { get; private set; } = new(plan, contents);

    /// <summary>The current one first, then those that were given up, newest first.</summary>
    public IEnumerable<CommittedStates> All => _givenUp.Prepend(Current);

    public bool HasForked => _givenUp.Count > 0;

    /// <summary>The first that has the entry; the current one if none has.</summary>
    public CommittedStates Of(LogPosition position) =>
        !HasForked || Current.Contains(position) ? Current : _givenUp.Find(branch => branch.Contains(position)) ?? Current;

    /// <summary>The one that has what a node holds to be committed.</summary>
    public CommittedStates Of(RaftNode raft) =>
        HasForked && raft.Log.TryTermAt(raft.CommitIndex, out long term) ? Of(new LogPosition(term, raft.CommitIndex)) : Current;

    public bool Contains(LogPosition position) => Of(position).Contains(position);

    /// <summary>The cluster goes on from so many entries of a branch.</summary>
    public void Fork(CommittedStates from, long count)
    {
        _givenUp.Insert(0, Current);
        Current = from.Prefix(count);
        Forked?.Invoke();
    }

    /// <summary>The branch on which a leader that was given up goes on from so many entries of a branch.</summary>
    public CommittedStates Aside(CommittedStates from, long count)
    {
        if (from != Current && from.LastIndex == count) return from;
        _givenUp.Insert(0, from.Prefix(count));
        return _givenUp[0];
    }

    /// <summary>No two branches give a session the same identity: a client of the one would be answered for a client of the other (X5).</summary>
    public void Add(CommittedStates branch, in Entry entry)
    {
        branch.OnCommitted(entry);
        if (entry.Kind != EntryKind.RegisterSession) return;
        ulong session = BitConverter.ToUInt64(branch.At(entry.Index).Outcome.Reply);
        if (!_sessions.TryAdd(session, entry.Position))
            throw new ViolationException($"XO entry {entry.Position} opens the session that entry {_sessions[session]} of another branch has opened");
    }
}
