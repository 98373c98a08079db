namespace DEngine.Simulation.Excuses;

/// <summary>The excuses of parts that are tried alone. They count for the run whose seed has drawn the trial.</summary>
/// <param name="taken">Those of that run.</param>
internal sealed class TrialExcuses(ISet<Excuse> taken)
{
    /// <summary>
    /// Whether a log may rest on a snapshot that there never was. Where a lost entry had replaced others, a header still says that the log goes on behind
    /// those; if the log is empty when the older segments are gone, it takes itself to begin there.
    /// </summary>
    /// <param name="isEmptyAfterDamage">An earlier start has found damage, and this one gives back no entry.</param>
    /// <param name="missed">Where that snapshot is said to end.</param>
    /// <param name="highestWritten">The highest index of an entry that the log has ever had.</param>
    public bool ExcusesMissedSnapshot(bool isEmptyAfterDamage, long missed, long highestWritten)
    {
        bool applies = isEmptyAfterDamage && missed <= highestWritten;
        if (applies) taken.Add(Excuse.SnapshotNeverHad);
        return applies;
    }
}
