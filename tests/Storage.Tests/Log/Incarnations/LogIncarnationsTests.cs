using DEngine.Tests.Shared;

namespace DEngine.Storage.Tests.Wal.Incarnations;

/// <summary>Subjects a log to random combinations of all faults, which no scripted test would cover.</summary>
public sealed class LogIncarnationsTests
{
    private static readonly int Runs = TestSize.Of(1333, 4000);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_any_sequence_of_faults_a_log_opens_and_reports_what_it_lacks_unless_its_vote_is_lost(bool isMemoryFirst)
    {
        int corrupted = 0;
        int rejected = 0;
        for (ulong seed = 1; seed <= (ulong)Runs; seed++)
        {
            LogIncarnations incarnations = Run(seed, isMemoryFirst);
            corrupted += incarnations.CorruptedStartups;
            if (incarnations.IsRejected) rejected++;
        }

        Assert.True(corrupted > Runs, "damage happens");
        Assert.True(rejected < Runs / 10, "only logs whose votes are lost are refused");
    }

    /// <summary>
    /// In the first seed, an entry followed a repaired gap although an unreadable record had replaced the earlier content. In the second, the scrub
    /// rebuilt a header as if its content were known.
    /// </summary>
    [Theory]
    [InlineData(12126, false)]
    [InlineData(26686, true)]
    public void Seeds_that_once_found_a_bug_still_pass(ulong seed, bool isMemoryFirst) => Run(seed, isMemoryFirst);

    private static LogIncarnations Run(ulong seed, bool isMemoryFirst)
    {
        using var incarnations = new LogIncarnations(seed, isMemoryFirst);
        Exception? problem = Record.Exception(incarnations.Run);
        Assert.True(problem is null, $"seed {seed}: {problem}");
        return incarnations;
    }
}
