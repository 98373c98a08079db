using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>How the trials of elections and replication fail. A promise begins with its tag.</summary>
internal static class RaftRule
{
    public static void Holds(bool isKept, string promise)
    {
        if (!isKept) throw new ViolationException(promise);
    }

    public static void Same<T>(T found, T due, string promise)
    {
        if (!EqualityComparer<T>.Default.Equals(found, due)) throw new ViolationException($"{promise}: found [{found}] in place of [{due}]");
    }
}
