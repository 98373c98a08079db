using DEngine.Simulation.Coverage;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Tests.Scenarios;
using DEngine.Tests.Shared;
using Xunit.Abstractions;

namespace DEngine.Simulation.Tests.Coverage;

public sealed class CorpusTests(ITestOutputHelper output)
{
    /// <summary>
    /// A change of the engine or of the swarm shifts what a seed meets, and then some cells are met by other seeds. After a change that shifted every run, a
    /// corpus still met 83% of its cells; as many unselected seeds meet 72%. Close to those it is not worth its time any more.
    /// </summary>
    private const double ShareMin = 0.8;

    /// <summary>The seeds that meet most come first. DENGINE_SEEDS=200 replays all, and checks that the corpus is not out of date.</summary>
    [Fact]
    public void The_seeds_of_the_corpus_pass_and_all_together_still_meet_what_they_were_taken_for()
    {
        using StreamReader file = File.OpenText(Path.Combine(ScenarioFiles.PathOf(".."), "corpus", "seeds.txt"));
        Corpus corpus = Corpus.Read(file);
        var met = new HashSet<string>();
        int count = Seeds.AtLeast(3);
        foreach (ulong seed in corpus.Seeds.Take(count))
        {
            (RunResult result, SeedCoverage coverage) = RunCoverage.Run(seed);
            Assert.False(result.IsFailure, result.ToString());
            for (int cell = 0; cell < Cell.Count; cell++)
            {
                if (coverage.Counts[cell] > 0) met.Add(Cell.NameOf(cell));
            }
        }

        if (count < corpus.Seeds.Count) return;
        string[] missing = [.. corpus.Cells.Where(cell => !met.Contains(cell))];
        output.WriteLine($"{corpus.Seeds.Count} seeds, {corpus.Cells.Count - missing.Length} of {corpus.Cells.Count} cells; not met: {string.Join(", ", missing)}");
        bool isWorthIt = corpus.Cells.Count - missing.Length >= corpus.Cells.Count * ShareMin;
        Assert.True(isWorthIt, $"{missing.Length} of {corpus.Cells.Count} cells are not met any more; the head of tests/corpus/seeds.txt says how to make it anew");
    }

    [Fact]
    public void A_corpus_meets_everything_with_few_seeds_and_can_be_read_back()
    {
        SweepCoverage sweep = SweepCoverageTests.Gather(Enumerable.Range(1, 6).Select(seed => RunCoverage.Run((ulong)seed).Coverage));
        var text = new StringWriter();
        Corpus.Write(text, sweep);
        Corpus back = Corpus.Read(new StringReader(text.ToString()));
        Assert.Equal(sweep.Growth[^1].Cells, back.Cells.Distinct().Count());
        Assert.InRange(back.Seeds.Count, 2, 6);
        Assert.Equal(back.Seeds.Count, back.Seeds.Distinct().Count());
        Assert.Contains("--seeds 1-6 --corpus", text.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_line_that_is_neither_seed_nor_cell_is_refused() =>
        Assert.Throws<FormatException>(() => Corpus.Read(new StringReader("# fine\n17\n  a cell\nseventeen\n")));
}
