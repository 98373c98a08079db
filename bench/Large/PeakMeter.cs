using DEngine.Bench.Cluster;

namespace DEngine.Bench.Large;

/// <summary>The highest value of something that is sampled: Linux keeps no peak of anonymous memory or of a directory.</summary>
internal sealed class PeakMeter : IDisposable
{
    private readonly Func<long> _read;
    private readonly Timer _timer;
    private readonly Lock _gate = new();
    private long _peak;

    private PeakMeter(Func<long> read, TimeSpan interval)
    {
        _read = read;
        _timer = new Timer(_ => Sample(), null, TimeSpan.Zero, interval);
    }

    /// <summary>RssAnon in bytes, which leaves out the files that the system can take back. 0 if the process has ended.</summary>
    public static long AnonymousBytes(int processId) => Linux.ProcessFigure(processId, "status", "RssAnon:") * 1024 ?? 0;

    public static PeakMeter OfMemory(int processId) => new(() => AnonymousBytes(processId), TimeSpan.FromMilliseconds(20));

    /// <summary>Bytes allocated to its files. A file that is deleted but still open is not seen.</summary>
    public static PeakMeter OfDisk(string directory) => new(() => DiskBytes(directory), TimeSpan.FromMilliseconds(100));

    /// <summary>The peak since the last call.</summary>
    public long Take()
    {
        lock (_gate)
        {
            long peak = Math.Max(_peak, _read());
            _peak = 0;
            return peak;
        }
    }

    public void Dispose() => _timer.Dispose();

    private static long DiskBytes(string directory)
    {
        try
        {
            return Directory.EnumerateFiles(directory, "*", SearchOption.AllDirectories).Sum(Linux.AllocatedBytes);
        }
        catch (DirectoryNotFoundException)
        {
            // A directory was renamed or removed during the walk. The next sample counts.
            return 0;
        }
    }

    private void Sample()
    {
        lock (_gate) _peak = Math.Max(_peak, _read());
    }
}
