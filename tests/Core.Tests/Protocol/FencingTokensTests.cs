using DEngine.Protocol.Identity;

namespace DEngine.Core.Tests.Protocol;

/// <summary>The first fencing token of a new lineage is above those of the earlier ones, with correct and with wrong clocks.</summary>
public sealed class FencingTokensTests
{
    private const ulong Original = 1UL << 63;
    private const long Today = 1_893_456_000_000, Second = 1000, Day = 86_400 * Second, Year = 365 * Day;

    [Theory]
    [InlineData(1UL)]
    [InlineData(Original)]
    [InlineData(ulong.MaxValue)]
    public void A_lineage_of_an_earlier_release_keeps_its_revisions_and_terms_as_tokens(ulong branch) =>
        Assert.Equal((26, 3), (FencingTokens.Of(branch, 26), FencingTokens.OfLeader(branch, term: 3, termStartIndex: 20)));

    [Fact]
    public void Backups_of_any_age_can_be_restored_in_any_order()
    {
        List<(ulong Branch, long Index, long DateMs)> backups = [(Original, 7, Today - Year), (Original, 900_000_000_000, Today - Day)];
        (long highest, long now, var random) = (1_000_000_000_000, Today, new Random(1));
        for (int restores = 0; restores < 1000; restores++)
        {
            (ulong previous, long index, long savedAt) = backups[random.Next(backups.Count)];
            ulong branch = FencingTokens.NextBranch(previous, index, savedAt, now, (ulong)random.NextInt64());
            Assert.True(FencingTokens.Of(branch, index + 1) > highest);
            Assert.True(FencingTokens.OfLeader(branch, term: 2, index + 1) > highest);

            // The new cluster writes a million entries per second.
            long seconds = random.Next(1, 100);
            (index, now) = (index + (seconds * 1_000_000), now + (seconds * Second));
            highest = FencingTokens.Of(branch, index);
            backups.Add((branch, index, now));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(60 * Second)]
    [InlineData(Today - Year)]
    [InlineData(Today + (1000 * Year))]
    public void With_a_wrong_date_the_tokens_still_skip_a_billion_entries_and_stay_readable_as_json(long wrongMs)
    {
        foreach (ulong previous in (ulong[])[Original, FencingTokens.NextBranch(Original, 7, Today, Today, random: 0)])
        {
            ulong branch = FencingTokens.NextBranch(previous, 100, Today + Second, wrongMs, ulong.MaxValue);
            Assert.True(FencingTokens.Of(branch, 101) > FencingTokens.Of(previous, 100 + 1_000_000_000));
            Assert.True(FencingTokens.Of(branch, 1L << 48) < 1L << 53);
        }
    }

    [Fact]
    public void Two_restores_are_ordered_even_if_an_earlier_lineage_began_with_a_date_in_the_future()
    {
        ulong ahead = FencingTokens.NextBranch(Original, 7, Today, Today + (10 * Year), random: 0);
        ulong first = FencingTokens.NextBranch(ahead, 100, Today + Day, Today + (2 * Day), random: 0);
        ulong second = FencingTokens.NextBranch(ahead, 100, Today + Day, Today + (2 * Day) + Second, random: 0);
        Assert.True(FencingTokens.Of(first, 101) > FencingTokens.Of(ahead, 100_000_000_000));
        Assert.True(FencingTokens.Of(second, 101) > FencingTokens.Of(first, 1_000_000));
    }
}
