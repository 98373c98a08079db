using DEngine.Tests.Shared;

namespace DEngine.Storage.Tests.Wal.Lives;

/// <summary>A log lives through everything at once, as no test with a plan of its own would have it.</summary>
public sealed class LogLivesTests
{
    private static readonly int Runs = TestSize.Of(1333, 4000);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Whatever_becomes_of_a_log_it_opens_and_tells_what_it_lacks(bool isMemoryFirst)
    {
        int damaged = 0;
        int refused = 0;
        for (ulong seed = 1; seed <= (ulong)Runs; seed++)
        {
            LogLives lives = Run(seed, isMemoryFirst);
            damaged += lives.DamagedStarts;
            if (lives.IsRefused) refused++;
        }

        Assert.True(damaged > Runs, "damage happens");
        Assert.True(refused < Runs / 10, "only logs whose votes are lost are refused");
    }

    /// <summary>
    /// The first is of an entry that followed a filled gap, though a record that cannot be read had replaced what was there; the second of a header that the
    /// scrub had written anew as if it had been known.
    /// </summary>
    [Theory]
    [InlineData(12126, false)]
    [InlineData(26686, true)]
    public void What_was_found_once_stays_mended(ulong seed, bool isMemoryFirst) => Run(seed, isMemoryFirst);

    private static LogLives Run(ulong seed, bool isMemoryFirst)
    {
        using var lives = new LogLives(seed, isMemoryFirst);
        Exception? problem = Record.Exception(lives.Run);
        Assert.True(problem is null, $"seed {seed}: {problem}");
        return lives;
    }
}
