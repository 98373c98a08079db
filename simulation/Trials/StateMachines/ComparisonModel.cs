using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Trials.StateMachines;

/// <summary>
/// What node 1 may conclude from the digests that it has heard, and what it owes its peers for them (S2, M2). The voters are the first nodes.
/// </summary>
/// <param name="voters">How many.</param>
/// <param name="own">Its digest at an index; null: that is still to come.</param>
internal sealed class ComparisonModel(int voters, Func<long, ulong?> own)
{
    private readonly Dictionary<NodeId, ulong> _polled = [];
    private readonly SortedDictionary<NodeId, Standing> _standings = [];
    private long _polledIndex;

    public long Confirmed { get; private set; }

    public long Doubted { get; private set; }

    /// <summary>A majority has another digest.</summary>
    public bool MustStop { get; private set; }

    public List<(NodeId To, object Message)> Owed { get; } = [];

    /// <param name="leader">Has sent the notice, which is about an entry that is applied.</param>
    /// <param name="notice">Of the present term.</param>
    /// <param name="isSameLog">The entry is known to be the leader's.</param>
    public void OnLeadersNotice(NodeId leader, DigestNotice notice, bool isSameLog)
    {
        ulong digest = own(notice.Index)!.Value;
        if (digest != notice.Digest && !isSameLog) return;
        Owed.Add((leader, new DigestReport(notice.Term, notice.Index, digest)));
        if (digest != notice.Digest) Doubt(leader, notice.Index);
        if (!notice.ByMajority) return;
        if (digest == notice.Digest)
        {
            Confirm(notice.Index);
            return;
        }

        if (_polledIndex != notice.Index) _polled.Clear();
        (_polledIndex, _polled[new NodeId(1)], _polled[leader]) = (notice.Index, digest, notice.Digest);
        for (uint id = 2; id <= voters; id++)
        {
            if (id != leader.Value) Owed.Add((new NodeId(id), notice with { Digest = digest, ByMajority = false }));
        }
    }

    public void OnReportToFollower(NodeId from, DigestReport report)
    {
        if (report.Index != _polledIndex) return;
        _polled[from] = report.Digest;
        if (IsMajority(_polled.Where(said => said.Value == own(report.Index)).Select(said => said.Key))) Confirm(report.Index);
        else MustStop = IsMajority(_polled.Where(said => said.Value == report.Digest).Select(said => said.Key));
    }

    public void BeginTerm() => _standings.Clear();

    public void OnReportToLeader(NodeId from, DigestReport report)
    {
        if (own(report.Index) is not { } digest) return;
        (long confirmedBefore, Standing before) = (Confirmed, _standings.GetValueOrDefault(from));
        Standing after = report.Index < before.Newest.Index ? before : before with { Newest = report };
        if (report.Digest == digest) after = after with { Same = Math.Max(after.Same, report.Index) };
        else if (report.Index > after.Same) after = after with { Differs = Math.Min(after.Differs ?? long.MaxValue, report.Index) };

        // Digests are chains: a peer that agrees later has been put right.
        _standings[from] = after = after.Differs <= after.Same ? after with { Differs = null } : after;
        MustStop = report.Digest != digest && IsMajority(_standings.Where(peer => peer.Value.Newest == report).Select(peer => peer.Key));
        for (long index = Confirmed + 1; IsMajority([new NodeId(1), .. _standings.Where(peer => peer.Value.Same >= index).Select(peer => peer.Key)]); index++)
            Confirm(index);
        if (after.Differs > Confirmed) Doubt(from, report.Index);
        foreach ((NodeId peer, Standing standing) in _standings)
        {
            bool isNews = Confirmed > confirmedBefore || (peer == from && !(before.Differs <= confirmedBefore));
            if (isNews && standing.Differs is { } index && index <= Confirmed) Owed.Add((peer, new DigestNotice(report.Term, index, own(index)!.Value, true)));
        }
    }

    private bool IsMajority(IEnumerable<NodeId> nodes) => 2 * nodes.Count(node => node.Value <= voters) > voters;

    private void Confirm(long index)
    {
        Confirmed = Math.Max(Confirmed, index);
        if (Doubted <= Confirmed) Doubted = 0;
    }

    private void Doubt(NodeId other, long index)
    {
        if (other.Value <= voters && index > Confirmed) Doubted = Math.Max(Doubted, index);
    }

    /// <param name="Newest">The report with the highest index.</param>
    /// <param name="Same">The highest index at which the peer has agreed.</param>
    /// <param name="Differs">The lowest one behind that at which it has not.</param>
    private readonly record struct Standing(DigestReport Newest, long Same, long? Differs);
}
