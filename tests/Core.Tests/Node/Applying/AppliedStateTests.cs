using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.Applying;

/// <summary>Covers what an applier keeps in addition to the state machine: the time, the sessions, the digests, and whether it has data.</summary>
public sealed class AppliedStateTests : IDisposable
{
    private readonly TracedMachine _machine = new();
    private readonly ApplierDriver _driver;

    public AppliedStateTests() => _driver = new ApplierDriver(_machine);

    private Applier Applier => _driver.Applier;

    public void Dispose() => _machine.Dispose();

    [Fact]
    public void A_command_receives_its_position_and_a_time_that_never_goes_back()
    {
        foreach ((int stamped, int reported) in ((int, int)[])[(5, 5), (3, 5), (6, 6)])
        {
            ApplyAt(stamped);
            Assert.Equal(new ApplyContext(Applier.AppliedIndex, 4, TimeSpan.FromSeconds(reported)) { Level = FeatureLevel.First }, _machine.Context);
        }
    }

    [Theory]
    [InlineData(1UL, "x", true)]
    [InlineData(1UL, "?", false)]
    [InlineData(SessionEnvelope.ClosingSequence, "?", false)]
    public void The_state_machine_decides_whether_a_command_may_enter_the_log(ulong sequence, string command, bool mayEnter) =>
        Assert.Equal(mayEnter, Applier.RejectionOf(InSession(sequence, Parts.Bytes(command))) is null);

    [Fact]
    public void The_state_machine_cannot_reject_an_entry_that_never_reaches_it()
    {
        using var rejectsAll = new Core.StateMachine.Named.StateMachineSet(null);
        var applier = new Applier(rejectsAll, new SessionOptions());
        Assert.NotNull(applier.RejectionOf(InSession(1, [])));
        Assert.Null(applier.RejectionOf(InSession(SessionEnvelope.ClosingSequence, [])));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_closed_session_is_gone_and_the_others_stay(int closed)
    {
        ulong[] ids = [_driver.Register(), _driver.Register(), _driver.Register()];
        for (int again = 0; again < 2; again++)
        {
            Assert.Equal(ApplyStatus.Applied, _driver.Send(ids[closed], SessionEnvelope.ClosingSequence, []));
            Assert.Equal((2, 0, 0), (Applier.SessionCount, _driver.Reply.Length, _machine.State.Count));
            Applier.Validate();
        }

        Assert.All(ids, id => Assert.Equal(id == ids[closed] ? ApplyStatus.SessionExpired : ApplyStatus.Applied, _driver.Send(id, 1, [1])));
    }

    [Fact]
    public void The_reply_to_an_expired_session_has_an_index_before_which_the_session_was_last_used()
    {
        _driver.Send(77, 1, [1]);
        Assert.Equal(Parts.Bytes(1L), _driver.Reply);
        _driver.Register();
        _driver.Register();
        _driver.Send(77, 1, [1]);
        Assert.Equal(Parts.Bytes(2L), _driver.Reply);
    }

    [Fact]
    public void After_an_entry_without_its_data_nothing_reaches_state_or_sessions()
    {
        _driver.Send(0, 0, "a"u8.ToArray());
        Assert.False(Applier.LacksData);
        Assert.Equal(ApplyStatus.Applied, _driver.Apply(EntryKind.Omitted, []));
        Assert.Equal(ApplyStatus.Applied, _driver.Send(0, 0, "b"u8.ToArray()));
        Assert.Equal(ApplyStatus.Applied, _driver.Apply(EntryKind.RegisterSession, []));
        Assert.Equal((true, 4, 0, "a"), (Applier.LacksData, Applier.AppliedIndex, Applier.SessionCount, Assert.Single(_machine.State)));
        Assert.Equal([SnapshotSection.Omitted, SnapshotSection.Digest], Sections(Applier.Capture()));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void After_a_restore_the_applier_has_data_if_the_snapshot_has(bool hadData, bool bringsData)
    {
        ApplyAt(1);
        _driver.Apply(bringsData ? EntryKind.Noop : EntryKind.Omitted, []);
        using var machine = new TracedMachine();
        var other = new ApplierDriver(machine);
        other.Apply(hadData ? EntryKind.Noop : EntryKind.Omitted, []);
        CopyTo(other.Applier);
        Assert.Equal(!bringsData, other.Applier.LacksData);
    }

    [Fact]
    public void A_restore_brings_position_time_digest_sessions_and_state()
    {
        _driver.Register();
        ApplyAt(5);
        using var machine = new TracedMachine();
        Applier other = new ApplierDriver(machine).Applier;
        CopyTo(other);
        Assert.Equal((new LogPosition(4, 2), TimeSpan.FromSeconds(5), Applier.Digest, 1), (other.Applied, other.Time, other.Digest, other.SessionCount));
        Assert.Equal((2, "x"), (machine.Published, Assert.Single(machine.State)));
    }

    /// <summary>Nodes of different versions compare this digest.</summary>
    [Fact]
    public void The_full_digest_hashes_the_applied_index_the_sessions_and_the_state()
    {
        ulong id = _driver.Register();
        ApplyAt(5);
        Assert.Equal(Parts.Digest(2L, Parts.Digest(0L, 1L, id, 1L, 1L), _machine.ComputeDigest()), Applier.ComputeDigest());
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void A_capture_begins_with_the_members_unless_they_are_the_initial_ones_and_has_their_level(bool isInitial, bool hasData)
    {
        _driver.Register();
        ApplyAt(1);
        if (!hasData) _driver.Apply(EntryKind.Omitted, []);
        var members = new Membership([new Member(new NodeId(1), MembershipRole.Voter)], isInitial, level: FeatureLevel.First);
        SnapshotCapture capture = Applier.Capture(members, new FeatureLevel(9, 9));
        Assert.Equal((FeatureLevel.First, Applier.Applied), (capture.Level, capture.Last));
        List<SnapshotSection> expected = hasData ? [SnapshotSection.Sessions, SnapshotSection.State] : [SnapshotSection.Omitted];
        if (!isInitial) expected.Insert(0, SnapshotSection.Membership);
        Assert.Equal([.. expected, SnapshotSection.Digest], Sections(capture));
        Assert.Equal(0, _machine.OpenCopies);
    }

    [Fact]
    public void A_capture_without_members_has_the_level_that_it_is_given()
    {
        using SnapshotCapture capture = Applier.Capture(level: new FeatureLevel(9, 9));
        Assert.Equal(new FeatureLevel(9, 9), capture.Level);
    }

    [Fact]
    public void Sessions_in_several_pieces_are_each_written_once_and_match_their_digest()
    {
        var applier = new Applier(_machine, new SessionOptions { PieceBytes = 1 });
        for (long index = 1; index <= 3; index++) applier.Apply(new Entry(new LogPosition(1, index), EntryKind.RegisterSession, default), out _);
        List<(SnapshotSection Section, byte[] Piece)> pieces = SnapshotTests.Pieces(applier.Capture());
        Assert.Equal([36, 28, 28, 32], pieces.Select(piece => piece.Piece.Length));
        Assert.Equal(Parts.Bytes(applier.Digest, _machine.StateDigest, Parts.Digest(pieces[0].Piece, pieces[1].Piece, pieces[2].Piece), 0L), pieces[3].Piece);
    }

    [Fact]
    public void A_restore_explains_what_it_cannot_read()
    {
        using SnapshotRestore restore = Applier.BeginRestore();
        Member[] voter = [new(new NodeId(1), MembershipRole.Voter)];
        AssertRejected(SnapshotSection.Digest, new byte[31], "not 32 or 40 bytes long");
        AssertRejected(SnapshotSection.Digest, Parts.Bytes(0L, 999L, 0L, 0L), "state digest mismatch");
        AssertRejected(SnapshotSection.Membership, [1], "member list cannot be read");
        AssertRejected(SnapshotSection.Membership, MembershipFormat.Write(new Membership(voter, level: new FeatureLevel(7, 3))), "Install DEngine 7.3");
        restore.NeedsData = true;
        AssertRejected(SnapshotSection.Omitted, [], "for a witness");
        Assert.True(restore.LacksData);

        void AssertRejected(SnapshotSection section, byte[] piece, string words) =>
            Assert.Contains(words, Assert.Throws<InvalidDataException>(() => restore.Read(section, piece)).Message, StringComparison.Ordinal);
    }

    private static SnapshotSection[] Sections(SnapshotCapture capture)
    {
        using (capture) return [.. SnapshotTests.Pieces(capture).Select(piece => piece.Section)];
    }

    private void ApplyAt(int seconds)
    {
        var stamp = new EntryStamp(TimeSpan.FromSeconds(seconds), FeatureLevel.First);
        Applier.Apply(new Entry(new LogPosition(4, Applier.AppliedIndex + 1), EntryKind.Command, Parts.Bytes(0L, 0L, 0L, "x"), stamp), out _);
    }

    private void CopyTo(Applier other)
    {
        using SnapshotCapture capture = Applier.Capture();
        SnapshotRestore restore = other.BeginRestore();
        foreach ((SnapshotSection section, byte[] piece) in SnapshotTests.Pieces(capture)) restore.Read(section, piece);
        other.Restore(restore, capture.Last);
    }

    private static UnwrappedCommand InSession(ulong sequence, ReadOnlySpan<byte> command) =>
        new(EntryKind.Command, CommandBuffer.Copy(command).Fill(9, sequence, 0));
}
