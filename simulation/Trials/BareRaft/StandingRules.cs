using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Trials.RaftParts;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>What a node takes its own directory for, by its log and by what others say, and what it tells of that (Z4, Z6).</summary>
internal sealed class StandingRules(RaftBench bench) : RaftRules(bench)
{
    private readonly OtherClusterModel _others = new(bench.Raft.Listed);
    private IdentityNotice? _exclusion;
    private bool _isOlderImage = bench.Raft.Recovery == RecoveryReason.Superseded;
    private NodeId? _firstAccuser;
    private RecoveryReason? _stored;
    private DirectoryStanding _told;

    /// <summary>The input is the first to show that the directory is an older image.</summary>
    public bool Supersedes { get; private set; }

    public bool IsExcluded => _exclusion is { } notice && IsInForce(notice);

    public bool IsOfOtherCluster => _others.IsMajority && (Members.IsAlone(Raft.Id) || Raft.Listed.Members.Length == 1);

    /// <summary>The directory has a vote in the committed members, or in later ones, and nothing bars it from leading.</summary>
    public bool MayCampaign
    {
        get
        {
            bool votes = false;
            for (long index = Raft.CommitIndex; index <= Raft.Log.LastIndex && !votes; index++)
            {
                Membership members = Raft.MembershipAt(index);
                votes = members.IsVoter(Raft.Id) && !NamesOther(members) && members.IsInitial == Members.IsInitial;
            }

            return votes && !Raft.IsWitness && !IsExcluded && !IsOfOtherCluster;
        }
    }

    private DirectoryStanding Standing
    {
        get
        {
            if (Raft.IsAbandoned) return DirectoryStanding.Abandoned;
            if (_isOlderImage) return DirectoryStanding.OlderImage;
            if (IsExcluded) return _exclusion!.Value.Known.IsNone ? DirectoryStanding.Removed : DirectoryStanding.Replaced;
            if (Members.WasRemoved(Raft.Id) && Raft.CommitIndex >= Raft.MembershipIndex) return DirectoryStanding.Removed;
            if (NamesOther(Members)) return DirectoryStanding.Replaced;
            return IsOfOtherCluster ? DirectoryStanding.OtherCluster : DirectoryStanding.Member;
        }
    }

    public override void Foresee()
    {
        (Supersedes, _stored) = (false, Raft.Effects.Persist.Recovery);
        if (Input is FrameHead head) _others.Hear(From, head.Said.History, Raft.History);
        if (Input is not IdentityNotice notice || Raft.Identity.IsNone) return;
        if (notice.Known != Raft.Identity)
        {
            bool knowsBetter = Raft.IsLeader && Raft.Term >= notice.At.Term;
            if (!knowsBetter && IsInForce(notice)) _exclusion = notice;
        }
        else if (!Raft.Stamp.Continues(notice.Life))
        {
            if (!_isOlderImage) (Supersedes, _isOlderImage, _firstAccuser) = (true, true, From);
            if (_firstAccuser is { } first && first != From) (_stored, _firstAccuser) = (RecoveryReason.Superseded, null);
        }
    }

    public override void Judge()
    {
        bool isAppendedTo = Input is Append append && append.Request.Previous.Index >= Raft.Log.Base.Index && Bench.Said<AppendAccepted>() is not null;
        if (isAppendedTo && Members.IdentityOf(Raft.Id) == Raft.Identity) _exclusion = null;
        DirectoryStanding standing = Standing;
        Same(Raft.Standing, standing, "IDN: a node takes its directory for what its log and its peers say");
        Same(Raft.IsOutside, !Members.IsMember(Raft.Id) && Raft.Leader.IsNone, "IDN: a node is outside while it is no member and has no leader");
        if (Input is IdentityNotice) Same(Raft.Effects.Persist.Recovery, _stored, "IDN: a directory is given up for good by the word of two nodes, once");
        foreach (NodeEvent told in Raft.Effects.Events)
        {
            if (told is MembershipEvent members) _told = StandingIn(members.Stage) ?? _told;
        }

        if (Input is PassEnd && !Raft.IsAbandoned) Same(_told, standing, "TOLD: a node tells its standing by the end of a pass");
        if (Input is PreVoteRequest request && Bench.Said<PreVoteResponse>() is { Granted: false }) JudgeRefusal(request.Candidate);
    }

    private static DirectoryStanding? StandingIn(MembershipStage stage) => stage switch
    {
        MembershipStage.Recognised => DirectoryStanding.Member,
        MembershipStage.Replaced => DirectoryStanding.Replaced,
        MembershipStage.Removed => DirectoryStanding.Removed,
        MembershipStage.OlderImage => DirectoryStanding.OlderImage,
        MembershipStage.OtherCluster => DirectoryStanding.OtherCluster,
        _ => null,
    };

    private void JudgeRefusal(NodeIdentity candidate)
    {
        Membership committed = Raft.MembershipAt(Raft.CommitIndex);
        bool isStranger = committed.Find(From) is not { } member || (!member.Identity.IsNone && member.Identity != candidate);
        Same(
            Bench.Said<IdentityNotice>() is not null, isStranger && !candidate.IsNone && !committed.IsInitial,
            "IDN: a candidate hears that it is no member if that is committed");
    }

    private bool IsInForce(IdentityNotice notice) => Raft.Log.Last < notice.At || !Members.IsMember(Raft.Id);

    private bool NamesOther(Membership members) => !Raft.Identity.IsNone && members.IdentityOf(Raft.Id) is { IsNone: false } named && named != Raft.Identity;
}
