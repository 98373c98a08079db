using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Protocol.Identity;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>What a node knows of the lives of one peer, and which of its frames it reads (Z4).</summary>
/// <param name="silence">After so long a life that was heard may be taken for ended.</param>
internal sealed class GateModel(TimeSpan silence)
{
    private TimeSpan _heardAt;
    private Incarnation? _waiting;
    private (DirectoryStamp Said, TimeSpan First, TimeSpan Last, bool IsReported)? _refused;

    /// <summary>What the last frame said that was believed.</summary>
    public DirectoryStamp Believed { get; private set; }

    public int Changes { get; private set; }

    /// <summary>Since when the peer owes an answer.</summary>
    public TimeSpan? AskedAt { get; set; }

    public Incarnation LifeOf(NodeIdentity directory) => Believed.Directory == directory ? Believed.Incarnation : Incarnation.None;

    public SenderVerdict Hear(DirectoryStamp said, DirectoryStamp own, Member member, bool isAnswer, Incarnation answering, bool hasLeader, TimeSpan now)
    {
        if (said.Directory.IsNone || own.Directory.IsNone) return SenderVerdict.Admitted;
        if (!said.History.IsRelatedTo(own.History)) return SenderVerdict.OtherHistory;
        Incarnation heard = LifeOf(said.Directory);
        Incarnation logged = member.Identity == said.Directory ? member.Incarnation : Incarnation.None;
        if (!said.Continues(heard) || !said.Continues(logged)) return SenderVerdict.EarlierLife;
        bool isVouchedFor = said.Incarnation == heard || said.Incarnation == logged || said.Incarnation == answering;
        bool isOnlyLife = answering.IsNone && (heard.IsNone || (!hasLeader && now >= _heardAt + silence));
        if (!isVouchedFor && !isOnlyLife) return SenderVerdict.LifeBeforeGoesOn;
        if (said != Believed) Changes++;
        (Believed, _heardAt, AskedAt, _waiting) = (said, now, null, null);
        return !isAnswer || member.Identity.IsNone || member.Identity == said.Directory ? SenderVerdict.Admitted : SenderVerdict.OtherDirectory;
    }

    /// <summary>A life has to wait until the one before has ended. True if that is news.</summary>
    public bool Defer(Incarnation life)
    {
        bool isNews = _waiting != life;
        _waiting = life;
        return isNews;
    }

    /// <summary>A frame is of no later life than one that is known.</summary>
    /// <returns>Whether it is the first of a line of lives beside the one that is believed; whether its sender is to be reported now.</returns>
    public (bool IsNewFork, bool Reports) Refuse(DirectoryStamp said, TimeSpan now, TimeSpan patience)
    {
        bool isFirst = _refused?.Said != said;
        (TimeSpan first, bool wasReported) = isFirst ? (now, false) : (_refused!.Value.First, _refused.Value.IsReported);
        bool isLasting = now >= first + patience;
        _refused = (said, first, now, isLasting);
        return (isFirst && Believed.Directory == said.Directory && !Believed.Continues(said.Incarnation), isLasting && !wasReported);
    }

    public bool IsOlderImage(TimeSpan since) => _refused is { IsReported: true } refused && refused.Last > since;
}
