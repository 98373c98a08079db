using System.Diagnostics;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Torture;

internal static class TortureWait
{
    /// <summary>Waits for what the cluster has to bring about by itself.</summary>
    /// <exception cref="FindingException">It has not happened within <see cref="TorturePlan.WaitLimit"/>.</exception>
    public static async Task UntilAsync(string what, Func<Task<bool>> isSo, CancellationToken abort, Func<string?>? evidence = null)
    {
        for (var waited = Stopwatch.StartNew(); !await isSo(); await Task.Delay(200, abort))
        {
            if (waited.Elapsed > TorturePlan.WaitLimit)
                throw new FindingException($"still false after {waited.Elapsed.TotalSeconds:0} s: {what}. {evidence?.Invoke()}");
        }
    }
}
