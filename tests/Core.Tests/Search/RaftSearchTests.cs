using System.Diagnostics;
using System.Globalization;
using Xunit.Abstractions;

namespace DEngine.Core.Tests.Search;

/// <summary>A random search over bare <see cref="Core.Raft.RaftNode"/>s. <c>make search</c> sets its size; see docs/internals/contributing.md.</summary>
public sealed class RaftSearchTests(ITestOutputHelper output)
{
    [Fact]
    public void No_order_of_events_breaks_a_property_of_the_paper_or_serves_a_stale_read()
    {
        (int first, int runs) = (Setting("DENGINE_SEARCH_SEED", usual: 1), Setting("DENGINE_SEARCH_RUNS", usual: 3_000));
        var watch = Stopwatch.StartNew();
        string? failure = Enumerable.Range(first, runs).Select(seed => RaftSearch.Run((ulong)seed)).FirstOrDefault(found => found is not null);
        Assert.True(failure is null, failure);
        output.WriteLine($"Seeds {first} to {first + runs - 1} pass: {runs / watch.Elapsed.TotalSeconds:0} runs of {RaftSearch.Steps} steps a second.");
    }

    private static int Setting(string name, int usual) => Environment.GetEnvironmentVariable(name) switch
    {
        null or "" => usual,
        var text when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number > 0 => number,
        var text => throw new ArgumentException($"{name} is '{text}', and must be a whole number above 0."),
    };
}
