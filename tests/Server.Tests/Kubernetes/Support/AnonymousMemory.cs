using System.Globalization;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>Samples the memory that a container cannot reclaim from processes. Linux records a peak only for all memory, including files.</summary>
internal sealed class AnonymousMemory : IAsyncDisposable
{
    private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(20));
    private readonly Task<long> _peak;

    public AnonymousMemory(IEnumerable<RealNode> nodes) => _peak = SampleAsync([.. nodes.Select(node => node.Id)]);

    /// <returns>The highest sample of any process, in MiB.</returns>
    public Task<long> StopAsync()
    {
        _timer.Dispose();
        return _peak;
    }

    public async ValueTask DisposeAsync() => await Task.WhenAny(StopAsync());

    private static long KibibytesOf(int process) => long.Parse(
        File.ReadLines($"/proc/{process}/status").First(line => line.StartsWith("RssAnon:", StringComparison.Ordinal)).Split(' ', '\t')[^2],
        CultureInfo.InvariantCulture);

    private async Task<long> SampleAsync(int[] processes)
    {
        long peak = 0;
        while (await _timer.WaitForNextTickAsync()) peak = Math.Max(peak, processes.Max(KibibytesOf));
        return peak >> 10;
    }
}
