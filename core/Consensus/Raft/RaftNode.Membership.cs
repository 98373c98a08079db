using DEngine.Core.Members;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// Membership: a configuration is in effect as soon as it is in the log (paper §6, thesis §4.1). Only a leader changes it: see
/// <see cref="Leaders.MembershipChanger"/>.
/// </summary>
internal sealed partial class RaftNode
{
    private readonly RecentPromotions _promotions = new();
    private string _reportedMembers = "";

    /// <summary>The latest configuration in this node's log, whether it is committed or not.</summary>
    public Membership Membership => _state.Memberships.Current;

    /// <summary>The nodes that this node's configuration file lists, regardless of the log.</summary>
    public Membership Listed { get; }

    /// <summary>The log index of <see cref="Membership"/>, or 0 if that is the configuration that the node was started with.</summary>
    public long MembershipIndex => _state.Memberships.CurrentIndex;

    /// <summary>The log position of <see cref="Membership"/>, or the log's base if that entry has been compacted.</summary>
    private LogPosition MembershipPosition => MembershipIndex <= Log.Base.Index ? Log.Base : Log[MembershipIndex].Position;

    /// <summary>Whether this node is a quorum by itself.</summary>
    public bool IsAlone => Membership.IsAlone(Id);

    /// <summary>
    /// Whether this node may campaign. A voter may, and so may a former voter if it had a vote in the last configuration that is known to be committed, or in a
    /// later one. The remaining voters may lack the entry that removed this node. Its longer log would then make it deny them its vote, so it may be
    /// the only node that can be elected (thesis §4.2.2; removed-voter-is-needed.scenario). This is most likely after a restart, when a node knows
    /// least about what is committed.
    /// </summary>
    private bool MayCampaign => !IsWitness && !IsExcluded && !IsOfOtherCluster && _state.Memberships.IsAnyFrom(CommitIndex, IsVoterOf);

    /// <summary>Returns the configuration that was in effect at an index. The index must not be before the end of the newest snapshot.</summary>
    public Membership MembershipAt(long index) => _state.Memberships.At(index);

    /// <summary>
    /// Whether a voter got its vote, or its current data directory, recently or within the configurations that this node still has. Such a voter has replaced
    /// an earlier member, or is a new one (Z10).
    /// </summary>
    internal bool IsRecentReplacement(NodeId voter)
    {
        NodeIdentity directory = Membership.IdentityOf(voter);
        return _promotions.Contains(voter, Now) || _state.Memberships.IsAnyFrom(0, earlier =>
            earlier.Find(voter) is not { IsVoter: true } known || (!known.Identity.IsNone && known.Identity != directory));
    }

    /// <summary>
    /// Whether a non-member may be a former member whose replacement was interrupted after its removal, and should continue. If a snapshot has replaced the
    /// entries that would show this, the number of voters decides. Most clusters have an odd number, so an even number suggests that one is missing. A single
    /// voter may also be what is left of two. Adding a voter to any other odd number is useless, because the cluster would tolerate no more failures (Z10).
    /// </summary>
    internal bool MayHaveLeft(NodeId node) =>
        _state.Memberships.IsAnyFrom(0, earlier => !earlier.IsInitial && earlier.IsMember(node))
        || (_state.Memberships.IsCut && (Membership.Voters.Length == 1 || Membership.Voters.Length % 2 == 0));

    /// <summary>Returns this leader's progress record for another member, or null if there is none.</summary>
    internal PeerProgress? ProgressOf(NodeId member) => _peers.Find(member);

    /// <inheritdoc cref="RaftState.IsOutdated"/>
    internal bool IsOutdated(NodeId peer) => _state.IsOutdated(peer);

    /// <summary>Called after an entry has been appended to the log, whether this node created it or received it.</summary>
    private void OnAppended(in Entry entry)
    {
        _time.OnAppended(entry);
        LacksData |= entry.Kind == EntryKind.Omitted;
        if (entry.Kind != EntryKind.Membership) return;
        Membership before = Membership;
        _state.Memberships.Append(entry);
        _promotions.OnAppended(before, Membership, Now);
        OnMembershipChanged();
    }

    private void OnMembershipChanged()
    {
        UpdatePeers();
        string members = Membership.ToString();
        if (members != _reportedMembers) _state.Report(new MembershipEvent(MembershipStage.InEffect, Membership, MembershipIndex));
        _reportedMembers = members;
        ReportStanding();
    }

    private void UpdatePeers() => _peers.Update(Membership, MembershipIndex, Log.LastIndex, Round, keepsDeparted: Role == Role.Leader, Now);
}
