using System.Diagnostics;
using System.Globalization;
using Xunit.Abstractions;

namespace DEngine.Core.Tests.Search;

/// <summary>
/// A random search over bare <see cref="Core.Raft.RaftNode"/>s. <c>make search</c> sets its size; see docs/internals/contributing.md.
/// </summary>
public sealed class RaftSearchTests(ITestOutputHelper output)
{
    private const int UsualRuns = 3_000;

    [Fact]
    public void No_order_of_events_breaks_a_property_of_the_paper_serves_a_stale_read_or_stops_the_cluster()
    {
        (int first, int runs) = (Setting("DENGINE_SEARCH_SEED", usual: 1), Setting("DENGINE_SEARCH_RUNS", UsualRuns));
        var watch = Stopwatch.StartNew();
        var reached = new RareStates[runs];
        for (int run = 0; run < runs; run++)
        {
            string? failure = RaftSearch.Run((ulong)first + (ulong)run, out reached[run]);
            Assert.True(failure is null, failure);
        }

        output.WriteLine($"Seeds {first} to {first + runs - 1} pass: {runs / watch.Elapsed.TotalSeconds:0} runs of {RaftSearch.Steps} steps a second.");
        (RareStates State, int Runs)[] counts = [.. Enum.GetValues<RareStates>()[1..].Select(state => (state, reached.Count(run => run.HasFlag(state))))];
        foreach ((RareStates state, int count) in counts) output.WriteLine($"{state}: {count} runs");
        if (runs >= UsualRuns) Assert.DoesNotContain(counts, count => count.Runs < 3);
    }

    [Fact]
    public void A_recovery_ends_if_the_snapshot_arrives_while_the_node_knows_no_leader() => Assert.Null(RaftSearch.Run(31658, out _));

    private static int Setting(string name, int usual) => Environment.GetEnvironmentVariable(name) switch
    {
        null or "" => usual,
        var text when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number > 0 => number,
        var text => throw new ArgumentException($"{name} is '{text}', and must be a whole number above 0."),
    };
}
