namespace DEngine.Threads;

/// <summary>Waits for a task whose outcome does not matter to the caller.</summary>
internal static class TaskWaits
{
    /// <summary>Returns whether the task has ended, in any way, within the time limit.</summary>
    public static async Task<bool> EndsWithinAsync(this Task task, TimeSpan limit)
    {
        await task.WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return task.IsCompleted;
    }
}
