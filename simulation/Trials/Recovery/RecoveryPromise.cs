using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials.Recovery;

/// <summary>How the trials of recovery fail.</summary>
internal static class RecoveryPromise
{
    public static void Holds(bool isKept, string promise)
    {
        if (!isKept) throw new ViolationException($"REC in a trial, broken: {promise}");
    }

    public static void Same<T>(string what, T due, T found)
    {
        if (!EqualityComparer<T>.Default.Equals(due, found)) throw new ViolationException($"REC in a trial, {what}: {found}, and due is {due}");
    }

    public static void SameList<T>(string what, IEnumerable<T> due, IEnumerable<T> found)
    {
        if (due.SequenceEqual(found)) return;
        throw new ViolationException($"REC in a trial, {what}: [{string.Join(", ", found)}], and due is [{string.Join(", ", due)}]");
    }
}
