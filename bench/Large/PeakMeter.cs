using DEngine.Bench.Cluster;

namespace DEngine.Bench.Large;

/// <summary>Tracks the peak of a value by sampling it. Linux records no peak for anonymous memory or for the size of a directory.</summary>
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

    /// <summary>Returns RssAnon in bytes, which excludes file-backed memory that the system can reclaim. Returns 0 if the process has exited.</summary>
    public static long AnonymousBytes(int processId) => Linux.ProcessFigure(processId, "status", "RssAnon:") * 1024 ?? 0;

    public static PeakMeter OfMemory(int processId) => new(() => AnonymousBytes(processId), TimeSpan.FromMilliseconds(20));

    /// <summary>Creates a meter for the bytes that are allocated to a directory's files. A file that is deleted but still open is not counted.</summary>
    public static PeakMeter OfDisk(string directory) => new(() => DiskBytes(directory), TimeSpan.FromMilliseconds(100));

    /// <summary>Returns the peak since the last call.</summary>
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
            // A directory was renamed or removed during the enumeration, so rely on the next sample.
            return 0;
        }
    }

    private void Sample()
    {
        lock (_gate) _peak = Math.Max(_peak, _read());
    }
}
