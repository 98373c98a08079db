using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Members.Changes;

/// <summary>The log in these tests has one voter in its snapshot at index 10, two voters at index 20 and three at index 30 (Z2).</summary>
public sealed class MembershipHistoryTests
{
    private readonly MembershipHistory _history = new(10, Parse("1"));

    public MembershipHistoryTests()
    {
        _history.Append(MembershipEntry(1, 20, "1 2"));
        _history.Append(MembershipEntry(1, 30, "1 2 3"));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(19, 1)]
    [InlineData(20, 2)]
    [InlineData(29, 2)]
    [InlineData(30, 3)]
    public void A_configuration_is_in_effect_from_its_entry_on(long index, int voters)
    {
        Assert.Equal(voters, _history.At(index).Voters.Length);
        for (int other = 0; other <= 3; other++) Assert.Equal(other >= voters, _history.IsAnyFrom(index, members => members.Voters.Length == other));
    }

    [Theory]
    [InlineData(31, 3, false)]
    [InlineData(30, 2, true)]
    [InlineData(20, 1, true)]
    [InlineData(1, 1, true)]
    public void Truncation_rolls_back_configurations_but_never_that_of_the_snapshot(long from, int voters, bool hasChanged)
    {
        Assert.Equal(hasChanged, _history.TruncateFrom(from));
        Assert.Equal((voters, voters * 10L), (_history.Current.Voters.Length, _history.CurrentIndex));
    }

    [Theory]
    [InlineData(19, 1)]
    [InlineData(20, 2)]
    [InlineData(99, 3)]
    public void A_snapshot_leaves_the_configuration_at_its_end_and_the_later_ones(long index, int oldest)
    {
        _history.ForgetBefore(index);
        Assert.Equal((oldest, 30), (_history.At(0).Voters.Length, _history.CurrentIndex));
    }

    [Fact]
    public void Restarting_the_log_discards_all_earlier_configurations()
    {
        _history.Restart(40, Parse("4"));
        Assert.Equal((Parse("4"), Parse("4"), 40), (_history.At(20), _history.Current, _history.CurrentIndex));
        Assert.True(_history.IsCut);
        Assert.False(new MembershipHistory(0, Parse("1")).IsCut);
    }

    [Fact]
    public void An_entry_without_a_configuration_stops_the_node() => Assert.Throws<InvariantViolationException>(() => _history.Append(Noop(1, 40)));
}
