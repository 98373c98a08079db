using DEngine.Core.Identity;
using DEngine.Protocol.Identity;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Identity;

/// <summary>
/// Covers whether a frame from n2 is admitted, based on its directory stamp, which identifies its data directory and incarnation (Z4). The log records
/// n2's second incarnation. A fork is an incarnation that was started from a copy of the same directory.
/// </summary>
public sealed class PeerGateTests
{
    private static readonly DirectoryStamp Fork = StampOf(2) with { Incarnation = new Incarnation(2, 99) };

    private readonly PeerGate _gate = new(silence: Ms(1000));

    [Fact]
    public void Nothing_is_checked_if_one_side_has_no_directory()
    {
        DirectoryStamp foreign = StampOf(2) with { History = new HistoryId(0, 8, 8) };
        Assert.Equal(SenderCheckResult.OtherHistory, Check(foreign));
        Assert.Equal(SenderCheckResult.Admitted, Check(foreign with { Directory = default }));
        Assert.Equal(SenderCheckResult.Admitted,
            _gate.CheckSender(N2, foreign, StampOf(1) with { Directory = default }, default, false, default, false, default));
        Assert.Equal((0, default), (_gate.Changes, _gate.StampOf(N2)));
    }

    [Fact]
    public void An_incarnation_before_the_logged_or_the_last_seen_one_is_rejected()
    {
        Assert.Equal(SenderCheckResult.EarlierIncarnation, Check(StampOf(2, incarnation: 1)));
        Assert.Equal(SenderCheckResult.Admitted, Check(StampOf(2, incarnation: 4)));
        Assert.Equal(SenderCheckResult.EarlierIncarnation, Check(StampOf(2, incarnation: 3), responding: 3));
        Assert.Equal(SenderCheckResult.EarlierIncarnation, Check(StampOf(2, incarnation: 2)));
        Assert.Equal(SenderCheckResult.Admitted, Check(Wiped));
    }

    [Theory]
    [InlineData(true, 0, 3, true, true)]
    [InlineData(true, 999, 0, false, false)]
    [InlineData(true, 1000, 0, false, true)]
    [InlineData(true, 1000, 0, true, false)]
    [InlineData(true, 1000, 2, false, false)]
    [InlineData(false, 0, 0, true, true)]
    [InlineData(false, 0, 2, false, false)]
    public void A_new_incarnation_is_accepted_if_it_responds_at_the_address_or_nothing_does_and_the_previous_one_is_silent(
        bool hadContact, int silentMs, uint responding, bool hasLeader, bool isBelieved)
    {
        if (hadContact) Check(StampOf(2), at: 5000);
        SenderCheckResult result = Check(StampOf(2, incarnation: 3), 5000 + silentMs, responding, hasLeader);
        Assert.Equal(isBelieved ? SenderCheckResult.Admitted : SenderCheckResult.PreviousIncarnationRunning, result);
        Assert.Equal(IncarnationOf(isBelieved ? 3u : hadContact ? 2u : 0u), _gate.IncarnationOf(N2, DirectoryOf(2)));
    }

    [Fact]
    public void A_logged_or_accepted_incarnation_stays_accepted_whatever_responds_at_the_address()
    {
        Assert.Equal(SenderCheckResult.Admitted, Check(StampOf(2), responding: 9));
        Check(StampOf(2, incarnation: 3), responding: 3);
        Assert.Equal(SenderCheckResult.Admitted, Check(StampOf(2, incarnation: 3), responding: 9));
        Assert.Equal(SenderCheckResult.PreviousIncarnationRunning, Check(StampOf(2, incarnation: 3) with { Directory = OtherDirectory }, responding: 9));
    }

    [Theory]
    [InlineData("2", true, false)]
    [InlineData("2?", true, false)]
    [InlineData("2x", false, false)]
    [InlineData("2x", true, true)]
    public void Only_a_response_is_rejected_for_coming_from_a_directory_other_than_the_known_one(string member, bool isResponse, bool isRejected)
    {
        SenderCheckResult result = _gate.CheckSender(N2, StampOf(2), StampOf(1), Parse(member).Members[0], isResponse, default, false, default);
        Assert.Equal(isRejected ? SenderCheckResult.OtherDirectory : SenderCheckResult.Admitted, result);
        Assert.Equal(StampOf(2), _gate.StampOf(N2));
    }

    [Fact]
    public void Only_a_stamp_that_differs_from_the_previous_one_counts_as_a_change()
    {
        Check(StampOf(2));
        Check(StampOf(2));
        Assert.Equal(1, _gate.Changes);
        Check(StampOf(2) with { Address = "moved:1" });
        Assert.Equal((2, "moved:1"), (_gate.Changes, _gate.StampOf(N2).Address));
        Assert.Equal(Incarnation.None, _gate.IncarnationOf(N2, OtherDirectory));
        Assert.Equal(Incarnation.None, _gate.IncarnationOf(N3, DirectoryOf(2)));
    }

    [Fact]
    public void A_new_incarnation_is_recorded_once_and_again_after_the_previous_one_has_sent_a_frame()
    {
        Assert.True(_gate.TryRecordNextIncarnation(N2, StampOf(2, incarnation: 3)));
        Assert.False(_gate.TryRecordNextIncarnation(N2, StampOf(2, incarnation: 3)));
        Assert.True(_gate.TryRecordNextIncarnation(N2, StampOf(2, incarnation: 4)));
        Check(StampOf(2));
        Assert.True(_gate.TryRecordNextIncarnation(N2, StampOf(2, incarnation: 4)));
    }

    [Fact]
    public void A_fork_is_new_only_if_it_diverges_from_the_known_directory_and_was_not_the_last_incarnation_rejected()
    {
        Assert.False(_gate.IsNewFork(N2, Fork));
        Check(StampOf(2));
        Assert.False(_gate.IsNewFork(N2, StampOf(2, incarnation: 1)));
        Assert.False(_gate.IsNewFork(N2, Fork with { Directory = OtherDirectory }));
        Assert.True(_gate.IsNewFork(N2, Fork));
        IsRejectedForLong(StampOf(2, incarnation: 1), at: 0);
        Assert.True(_gate.IsNewFork(N2, Fork));
        IsRejectedForLong(Fork, at: 0);
        Assert.False(_gate.IsNewFork(N2, Fork));
    }

    [Fact]
    public void Lasting_rejections_of_one_incarnation_are_reported_once_and_another_incarnation_restarts_the_timer()
    {
        Assert.False(IsRejectedForLong(Fork, at: 5000));
        Assert.False(IsRejectedForLong(Fork, at: 6999));
        Assert.True(IsRejectedForLong(Fork, at: 7000));
        Assert.False(IsRejectedForLong(Fork, at: 7001));
        Assert.False(IsRejectedForLong(StampOf(2, incarnation: 1), at: 8000));
        Assert.True(IsRejectedForLong(StampOf(2, incarnation: 1), at: 10_000));
    }

    [Fact]
    public void A_peer_is_a_stale_copy_if_its_rejections_have_lasted_and_continued_after_the_given_time()
    {
        Assert.False(_gate.IsStaleCopy(N2, Ms(0)));
        IsRejectedForLong(Fork, at: 5000);
        Assert.False(_gate.IsStaleCopy(N2, Ms(0)));
        IsRejectedForLong(Fork, at: 7000);
        IsRejectedForLong(Fork, at: 8000);
        Assert.True(_gate.IsStaleCopy(N2, Ms(7999)));
        Assert.False(_gate.IsStaleCopy(N2, Ms(8000)));
    }

    [Fact]
    public void A_peer_is_silent_from_the_first_request_until_it_sends_a_frame()
    {
        Assert.False(_gate.IsSilent(N2, Ms(9000)));
        _gate.OnAsked(N2, Ms(100));
        _gate.OnAsked(N2, Ms(200));
        Assert.False(_gate.IsSilent(N2, Ms(100)));
        Assert.True(_gate.IsSilent(N2, Ms(101)));
        Check(StampOf(2), at: 300);
        Assert.False(_gate.IsSilent(N2, Ms(9000)));
    }

    private SenderCheckResult Check(DirectoryStamp sender, int at = 0, uint responding = 0, bool hasLeader = false) =>
        _gate.CheckSender(N2, sender, StampOf(1), Parse("2").Members[0], isResponse: false, IncarnationOf(responding), hasLeader, Ms(at));

    private bool IsRejectedForLong(DirectoryStamp sender, int at) => _gate.RecordRejection(N2, sender, Ms(at), Ms(2000));
}
