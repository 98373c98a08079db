namespace DEngine.Simulation.Runs;

/// <summary>Ends a run in which the cluster has not done what it owes.</summary>
internal sealed class StuckException(string message) : Exception(message)
{
    public static void ThrowIfAny(string? failure)
    {
        if (!string.IsNullOrEmpty(failure)) throw new StuckException(failure);
    }
}
