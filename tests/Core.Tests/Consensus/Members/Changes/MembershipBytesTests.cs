using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Members.Changes;

/// <summary>Covers the binary format of a configuration: the bytes that are written, and the bytes that are rejected.</summary>
public sealed class MembershipBytesTests
{
    private const string Header = "03 0100 0100 0500000000000000 0600000000000000 0700000000000000";
    private const string Voter = "02000000 01 02 0800000000000000 09000000 0a000000 0100 0300 613a31";
    private const string Losses = "01 0400000000000000 0300000000000000 0b00000000000000";
    private const int FirstRoleAt = 33;
    private const int MemberBytes = 26;

    [Theory]
    [InlineData(false, false, "")]
    [InlineData(true, false, Losses)]
    [InlineData(false, true, "00 01 03000000")]
    [InlineData(true, true, Losses + "01 03000000")]
    public void Every_field_is_written_at_its_place_and_empty_lists_at_the_end_are_left_out(bool hasLoss, bool hasRemoved, string lists)
    {
        var member = new Member(N2, MembershipRole.Voter, new NodeIdentity(8), new Incarnation(9, 10, FeatureLevel.First), MemberAttributes.Witness, "a:1");
        AcceptedLosses losses = hasLoss ? default(AcceptedLosses).With(new AcceptedLoss(4, new LogPosition(3, 11))) : default;
        var members = new Membership([member], history: new HistoryId(5, 6, 7), level: FeatureLevel.First, losses: losses, removed: hasRemoved ? [N3] : []);
        Assert.Equal(Bytes(Header + Voter + lists), MembershipFormat.Write(members));
        Assert.Equal(members, MembershipFormat.TryRead(Bytes(Header + Voter + lists)));
    }

    [Theory]
    [InlineData("00")]
    [InlineData("00 00")]
    [InlineData("00 01 03000000 ff")]
    [InlineData("00 01 00000000")]
    [InlineData("00 02 03000000")]
    [InlineData("01 0400000000000000")]
    [InlineData("01 0000000000000000 0300000000000000 0b00000000000000")]
    [InlineData(Losses + "00")]
    public void Trailing_lists_that_are_empty_truncated_or_followed_by_more_bytes_are_rejected(string lists) =>
        Assert.Null(MembershipFormat.TryRead(Bytes(Header + Voter + lists)));

    [Fact]
    public void A_truncated_configuration_is_rejected()
    {
        byte[] bytes = Bytes(Header + Voter);
        for (int length = 0; length < bytes.Length; length++) Assert.Null(MembershipFormat.TryRead(bytes.AsSpan(0, length)));
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(0, 4)]
    [InlineData(2, 0xff)]
    [InlineData(FirstRoleAt - 4, 0)]
    [InlineData(FirstRoleAt - 4, 2)]
    [InlineData(FirstRoleAt - 4, 3)]
    [InlineData(FirstRoleAt, 5)]
    [InlineData(FirstRoleAt + 1, 8)]
    [InlineData(FirstRoleAt + 22, 0xff)]
    public void An_unknown_version_level_role_or_attribute_unordered_ids_and_an_address_that_is_not_text_are_rejected(int at, byte value)
    {
        byte[] bytes = MembershipFormat.Write(Parse("1 2").With(FeatureLevel.First));
        bytes[at] = value;
        Assert.Null(MembershipFormat.TryRead(bytes));
    }

    [Theory]
    [InlineData(MembershipRole.Learner, MembershipRole.Learner, false)]
    [InlineData(MembershipRole.Leaving, MembershipRole.Learner, false)]
    [InlineData(MembershipRole.Joining, MembershipRole.Learner, false)]
    [InlineData(MembershipRole.Joining, MembershipRole.Leaving, true)]
    [InlineData(MembershipRole.Learner, MembershipRole.Voter, true)]
    internal void A_configuration_is_read_only_with_a_voter_in_each_half(MembershipRole first, MembershipRole second, bool isRead)
    {
        byte[] bytes = MembershipFormat.Write(Parse("1a 2a"));
        (bytes[FirstRoleAt], bytes[FirstRoleAt + MemberBytes]) = ((byte)first, (byte)second);
        Assert.Equal(isRead, MembershipFormat.TryRead(bytes) is not null);
    }

    [Theory]
    [InlineData("03 0201", 0x0102)]
    [InlineData("04 0201 ff", 0x0102)]
    [InlineData("02 0201", 0)]
    [InlineData("03 02", 0)]
    [InlineData("", 0)]
    public void The_feature_level_is_read_from_this_version_and_every_later_one(string bytes, int level) =>
        Assert.Equal(level, MembershipFormat.LevelOf(Bytes(bytes)).Value);

    private static byte[] Bytes(string hex) => Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal));
}
