namespace DEngine.Network.Answers;

/// <summary>A caller that has named no revision must not hear that one is compacted.</summary>
internal static class CurrentRead
{
    public const int AttemptsMax = 3;

    public static NotReadyException Overtaken() => new("history is compacted faster than this range is read; try again, or read fewer keys");

    /// <summary>Runs a read of the current revision, and begins it again if a compaction comes before its lists are measured.</summary>
    public static async Task<T> RunAsync<T>(Func<Task<T>> read)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await read().ConfigureAwait(false);
            }
            catch (RevisionCompactedException)
            {
                if (attempt == AttemptsMax) throw Overtaken();
            }
        }
    }
}
