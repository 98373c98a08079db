using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>
/// An immutable configuration, which defines the members and the quorum. A quorum is a majority of the voters. While several voters change at the same time (a
/// joint configuration, paper §6), it is a majority of the new voters and a majority of the old voters.
/// </summary>
internal sealed class Membership : IEquatable<Membership>
{
    private const int VotersOnStack = 16;
    private static readonly Member Nobody;

    private readonly Member[] _members;
    private readonly NodeId[] _voters;
    private readonly NodeId[] _oldVoters;
    private readonly NodeId[] _removed;

    /// <param name="voters">One or more distinct voters, in any order. Their data directories are not known.</param>
    public Membership(params ReadOnlySpan<NodeId> voters)
        : this(Array.ConvertAll(voters.ToArray(), id => new Member(id, MembershipRole.Voter)))
    {
    }

    /// <param name="members">Distinct members in any order, including at least one voter.</param>
    /// <param name="isInitial">See <see cref="IsInitial"/>.</param>
    /// <param name="history">See <see cref="History"/>.</param>
    /// <param name="level">See <see cref="Level"/>.</param>
    /// <param name="losses">See <see cref="Losses"/>.</param>
    /// <param name="removed">See <see cref="Removed"/>.</param>
    public Membership(
        IEnumerable<Member> members, bool isInitial = false, HistoryId history = default, FeatureLevel level = default, AcceptedLosses losses = default,
        IEnumerable<NodeId>? removed = null)
    {
        ArgumentNullException.ThrowIfNull(members);
        _members = [.. members.OrderBy(member => member.Id)];
        for (int i = 0; i < _members.Length; i++)
        {
            Invariant.Holds(!_members[i].Id.IsNone, "a member has an id");
            Invariant.Holds(i == 0 || _members[i].Id != _members[i - 1].Id, "no member is listed twice");
        }

        _removed = [.. (removed ?? []).TakeLast(byte.MaxValue)];
        HasPromotable = _members.Any(member => member.Attributes.HasFlag(MemberAttributes.Promotable));
        Replacing = Array.Find(_members, member => member.IsReplacing).Id;
        HasWitness = _members.Any(member => member.IsWitness);
        IsInitial = isInitial;
        History = history;
        Losses = losses;
        Level = level;
        IsJoint = _members.Any(member => member.IsTransitional);
        _voters = [.. _members.Where(member => member.IsVoter).Select(member => member.Id)];
        _oldVoters = IsJoint ? [.. _members.Where(member => member.WasVoter).Select(member => member.Id)] : [];
        Invariant.Holds(_voters.Length > 0 && (!IsJoint || _oldVoters.Length > 0), "a configuration has a voter");
    }

    /// <summary>
    /// Whether this is the configuration that a node was given when its data directory was new, rather than one from a log. No cluster has been formed with it
    /// yet. A cluster's first election needs the vote of every voter, so a node that has lost its data cannot help to form the cluster a second time (Z4).
    /// </summary>
    public bool IsInitial { get; }

    /// <summary>The history that the log with this configuration belongs to (Z6), or none if no leader has recorded one yet.</summary>
    public HistoryId History { get; }

    /// <summary>The data losses that have been accepted in this cluster's history (Y7).</summary>
    public AcceptedLosses Losses { get; }

    /// <summary>The newest feature level that may be written, which every member supports, or none if no cluster has been formed yet.</summary>
    public FeatureLevel Level { get; }

    /// <summary>The members, in ascending order of id.</summary>
    public ReadOnlySpan<Member> Members => _members;

    /// <summary>The last 255 nodes that were removed permanently, earliest first. They do not rejoin automatically (Z13).</summary>
    public ReadOnlySpan<NodeId> Removed => _removed;

    /// <summary>Whether a learner is waiting to be promoted.</summary>
    internal bool HasPromotable { get; }

    /// <summary>The learner that will get its vote back (Z15), or none if there is no such learner.</summary>
    internal NodeId Replacing { get; }

    internal bool HasWitness { get; }

    /// <summary>The voters, in ascending order of id. In a joint configuration, these are the voters of the new half.</summary>
    public ReadOnlySpan<NodeId> Voters => _voters;

    /// <summary>Whether a change of several voters is in progress, so that decisions need a majority of both halves.</summary>
    public bool IsJoint { get; }

    /// <summary>The smallest number of <see cref="Voters"/> of which any two groups share a member.</summary>
    public int Majority => MajorityOf(_voters.Length);

    /// <summary>The smallest number of voters of which any two groups share a member.</summary>
    public static int MajorityOf(int voters) => (voters / 2) + 1;

    /// <summary>Whether a node votes, in either half.</summary>
    public bool IsVoter(NodeId node) => FindOrDefault(node).Role != MembershipRole.Learner;

    public bool IsWitness(NodeId node) => HasWitness && FindOrDefault(node).IsWitness;

    /// <summary>Whether a member other than the given node stores the data, that is, is not a witness.</summary>
    internal bool HasOtherDataMember(NodeId node)
    {
        foreach (Member member in _members)
        {
            if (member.Id != node && !member.IsWitness) return true;
        }

        return false;
    }

    public bool IsMember(NodeId node) => !FindOrDefault(node).Id.IsNone;

    /// <summary>Whether a node is one of <see cref="Removed"/>, and has left.</summary>
    public bool WasRemoved(NodeId node) => _removed.Length > 0 && Removed.Contains(node) && !IsMember(node);

    /// <summary>Whether this configuration has the same voters as another, in both halves.</summary>
    public bool HasQuorumsOf(Membership other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return _voters.AsSpan().SequenceEqual(other._voters) && _oldVoters.AsSpan().SequenceEqual(other._oldVoters);
    }

    /// <summary>Whether one node alone is a quorum.</summary>
    public bool IsAlone(NodeId node) => _voters.Length == 1 && _voters[0] == node && !IsJoint;

    /// <summary>Returns the identity of a member's data directory, or none if the node is not a member or its directory is not known.</summary>
    public NodeIdentity IdentityOf(NodeId node) => FindOrDefault(node).Identity;

    public Member? Find(NodeId node) => FindOrDefault(node) is { Id.IsNone: false } member ? member : null;

    /// <summary>
    /// Finds a member like <see cref="Find"/>, but without copying it, because this is called for every frame. Returns a learner without an id if the node is
    /// not a member.
    /// </summary>
    internal ref readonly Member FindOrDefault(NodeId node)
    {
        foreach (ref readonly Member member in _members.AsSpan())
        {
            if (member.Id == node) return ref member;
        }

        return ref Nobody;
    }

    /// <summary>Whether the nodes that have agreed are a quorum.</summary>
    public bool IsQuorum(Func<NodeId, bool> agrees)
    {
        ArgumentNullException.ThrowIfNull(agrees);
        return _voters.Count(agrees) >= Majority && (!IsJoint || _oldVoters.Count(agrees) >= MajorityOf(_oldVoters.Length));
    }

    /// <summary>Returns the largest value that a quorum has reached. In a joint configuration, a majority of each half must have reached it.</summary>
    public long ReachedByQuorum<TState>(TState state, Func<TState, NodeId, long> valueOf)
    {
        ArgumentNullException.ThrowIfNull(valueOf);
        long reached = ReachedByMajority(_voters, state, valueOf);
        return IsJoint ? Math.Min(reached, ReachedByMajority(_oldVoters, state, valueOf)) : reached;
    }

    private static long ReachedByMajority<TState>(ReadOnlySpan<NodeId> voters, TState state, Func<TState, NodeId, long> valueOf)
    {
        Span<long> reached = voters.Length <= VotersOnStack ? stackalloc long[voters.Length] : new long[voters.Length];
        for (int i = 0; i < voters.Length; i++) reached[i] = valueOf(state, voters[i]);
        return ReachedByMajority(reached);
    }

    /// <summary>The largest value that a majority has reached. Example: 5, 9, 7 of three voters gives 7.</summary>
    /// <param name="perVoter">One value for each voter; sorted by this call.</param>
    public static long ReachedByMajority(Span<long> perVoter)
    {
        SortFew(perVoter);
        return perVoter[perVoter.Length - MajorityOf(perVoter.Length)];
    }

    /// <summary>Sorts by insertion. This runs many times in each pass, and the general sort is slower for three or five values.</summary>
    private static void SortFew(Span<long> values)
    {
        for (int i = 1; i < values.Length; i++)
        {
            long value = values[i];
            int at = i;
            for (; at > 0 && values[at - 1] > value; at--) values[at] = values[at - 1];
            values[at] = value;
        }
    }

    /// <summary>Returns the configuration that follows this joint configuration once it is committed, which is its new half.</summary>
    public Membership Completed()
    {
        Invariant.Holds(IsJoint, "only a joint configuration is completed");
        return With(_members.Where(member => member.Role != MembershipRole.Leaving).Select(member => member with
        {
            Role = member.IsVoter ? MembershipRole.Voter : MembershipRole.Learner,
        }));
    }

    /// <summary>
    /// Returns a copy with what is now known about the members' data directories. A member without a directory gets the reported one, and any other member gets
    /// only a later incarnation of the same directory. The result is never an initial configuration.
    /// </summary>
    /// <param name="known">Returns the directory stamp that a member last reported, or the default if there is none.</param>
    /// <param name="history">The history of the new configuration.</param>
    public Membership WithDirectories(Func<NodeId, DirectoryStamp> known, HistoryId history)
    {
        ArgumentNullException.ThrowIfNull(known);
        Member[] members = [.. _members.Select(member => member.WithStamp(known(member.Id)))];

        // Only the voters form a cluster. A learner that has not started yet must not hold a new cluster at the first level.
        FeatureLevel level = IsInitial ? LevelOf(Array.FindAll(members, member => member.IsVoter)) : Level;
        return new Membership(members, history: history, level: level, losses: Losses, removed: _removed);
    }

    /// <summary>Returns a copy with the history and the list of losses that apply after the members have accepted a data loss.</summary>
    internal Membership With(HistoryId history, AcceptedLosses losses) => new(_members, history: history, level: Level, losses: losses, removed: _removed);

    /// <summary>Returns a configuration of the same cluster with different members. The history and the feature level stay the same.</summary>
    internal Membership With(IEnumerable<Member> members, IEnumerable<NodeId>? removed = null) =>
        new(members, history: History, level: Level, losses: Losses, removed: removed ?? _removed);

    /// <summary>Returns a copy with a newer feature level, which the members may write from then on.</summary>
    internal Membership With(FeatureLevel level) => new(_members, history: History, level: level, losses: Losses, removed: _removed);

    /// <summary>
    /// Returns the newest feature level that all the given members support. A member that has not been heard from is assumed to support only the first level.
    /// </summary>
    internal static FeatureLevel LevelOf(ReadOnlySpan<Member> members)
    {
        FeatureLevel lowest = FeatureLevel.Newest;
        foreach (ref readonly Member member in members)
        {
            FeatureLevel known = member.Incarnation.IsNone ? FeatureLevel.First : member.Incarnation.Level;
            if (known < lowest) lowest = known;
        }

        return lowest;
    }

    public bool Equals(Membership? other) =>
        other is not null && IsInitial == other.IsInitial && History == other.History && Level == other.Level && Losses == other.Losses
        && _members.AsSpan().SequenceEqual(other._members) && Removed.SequenceEqual(other.Removed);

    public override bool Equals(object? obj) => Equals(obj as Membership);

    public override int GetHashCode() => (_members.Length * 31) + (int)_members[0].Id.Value;

    /// <summary>
    /// Example: <c>n1 n2 n3 (n4)</c>; learners in parentheses, in a joint configuration <c>+</c> for a node that joins and <c>-</c> for one that leaves.
    /// </summary>
    public override string ToString() => string.Join(' ', _members.Select(member => member.Role switch
    {
        MembershipRole.Learner => $"({member.Id})",
        MembershipRole.Joining => $"+{member.Id}",
        MembershipRole.Leaving => $"-{member.Id}",
        MembershipRole.Demoting => $"-({member.Id})",
        _ => $"{member.Id}",
    }));
}
