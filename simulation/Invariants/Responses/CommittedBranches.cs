using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Holds everything that was ever committed. This is a single log until a cluster continues without some committed entries, and a new branch then begins after
/// the surviving entries. A node that was unreachable may still be on an old branch, and is checked against that branch.
/// </summary>
internal sealed class CommittedBranches(RunPlan plan, RunCoverage contents)
{
    private readonly List<CommittedStates> _givenUp = [];
    private readonly Dictionary<ulong, LogPosition> _sessions = [];
    private readonly FencingChecker _fencing = new();

    /// <summary>Called when another branch has become the current one.</summary>
    public Action? Forked { get; init; }

    /// <summary>The branch on which the cluster continues.</summary>
    public CommittedStates Current { get; private set; } = new(plan, contents);

    /// <summary>All branches: the current one first, and then the discarded ones, newest first.</summary>
    public IEnumerable<CommittedStates> All => _givenUp.Prepend(Current);

    public bool HasForked => _givenUp.Count > 0;

    /// <summary>Returns the first branch that contains the entry, or the current branch if none does.</summary>
    public CommittedStates Of(LogPosition position) =>
        !HasForked || Current.Contains(position) ? Current : _givenUp.Find(branch => branch.Contains(position)) ?? Current;

    /// <summary>Returns the branch that contains what a node considers committed.</summary>
    public CommittedStates Of(RaftNode raft) =>
        HasForked && raft.Log.TryTermAt(raft.CommitIndex, out long term) ? Of(new LogPosition(term, raft.CommitIndex)) : Current;

    public bool Contains(LogPosition position) => Of(position).Contains(position);

    /// <summary>Starts a new current branch with the first <paramref name="count"/> entries of <paramref name="from"/>.</summary>
    public void Fork(CommittedStates from, long count)
    {
        _givenUp.Insert(0, Current);
        Current = from.Prefix(count);
        Forked?.Invoke();
    }

    /// <summary>
    /// Returns the side branch on which a leader whose log was discarded continues after the first <paramref name="count"/> entries of <paramref name="from"/>.
    /// </summary>
    public CommittedStates CreateSideBranch(CommittedStates from, long count)
    {
        if (from != Current && from.LastIndex == count) return from;
        _givenUp.Insert(0, from.Prefix(count));
        return _givenUp[0];
    }

    /// <summary>
    /// Adds a committed entry to a branch. It also checks that no two branches give a session the same ID, because a client of one branch would then get the
    /// responses for a client of the other (X5).
    /// </summary>
    public void Add(CommittedStates branch, in Entry entry)
    {
        _fencing.Check(entry, branch, All);
        branch.OnCommitted(entry);
        if (entry.Kind != EntryKind.RegisterSession) return;
        ulong session = BitConverter.ToUInt64(branch.At(entry.Index).Outcome.Reply);
        if (!_sessions.TryAdd(session, entry.Position))
            throw new ViolationException($"XO entry {entry.Position} opens the session that entry {_sessions[session]} of another branch has opened");
    }
}
