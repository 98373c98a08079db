using System.Diagnostics;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Kubernetes.Support;

internal static class Eventually
{
    /// <param name="isSo">The condition.</param>
    /// <param name="evidence">What the test fails with if it does not come to that.</param>
    public static async Task HoldsAsync(Func<Task<bool>> isSo, Func<string> evidence)
    {
        for (var clock = Stopwatch.StartNew(); !await isSo(); await Task.Delay(100))
        {
            if (clock.Elapsed > 2 * RealCluster.Patience) Assert.Fail(evidence());
        }
    }

    public static Task HoldsAsync(Func<bool> isSo, Func<string> evidence) => HoldsAsync(() => Task.FromResult(isSo()), evidence);
}
