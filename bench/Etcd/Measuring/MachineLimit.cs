using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using DEngine.Bench.Cluster;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>Measures the minimum time of a replicated write on this machine: one sync, and one round trip over the loopback interface.</summary>
internal static class MachineLimit
{
    private const int RecordBytes = 300, RecordsMax = 10_000;
    private static readonly TimeSpan Duration = TimeSpan.FromMilliseconds(100);

    public static Sample Measure(DirectoryInfo data)
    {
        var others = new OthersMeter(() => Linux.SelfAndChildrenTime);
        double sync = Sync(Path.Combine(data.FullName, "sync")), roundTrip = RoundTrip();
        var figures = new Dictionary<string, double> { [Figure.LimitMs] = sync + roundTrip, [Figure.SyncMs] = sync, [Figure.RoundTripMs] = roundTrip };
        return new Sample(Catalog.Machine, figures, others.Read());
    }

    private static double Sync(string path)
    {
        using SafeFileHandle file = File.OpenHandle(path, FileMode.Create, FileAccess.Write, options: FileOptions.DeleteOnClose);

        // Allocate the blocks first, so that a sync writes no metadata. Write one page at a time, because one long write creates large pages, which are synced
        // as a whole.
        byte[] page = new byte[Environment.SystemPageSize], record = new byte[RecordBytes];
        for (long offset = 0; offset < RecordBytes * RecordsMax; offset += page.Length) RandomAccess.Write(file, page, offset);
        RandomAccess.FlushToDisk(file);
        Random.Shared.NextBytes(record);
        return MedianMs(i =>
        {
            RandomAccess.Write(file, record, (long)i * RecordBytes);
            Linux.SyncData(file);
        });
    }

    private static double RoundTrip()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var near = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        near.Connect(listener.LocalEndpoint);
        using Socket far = listener.AcceptSocket();
        far.NoDelay = true;
        var echo = new Thread(() =>
        {
            byte[] received = new byte[RecordBytes];
            while (far.Receive(received) is > 0 and int count) far.Send(received.AsSpan(0, count));
        });
        echo.Start();
        using var stream = new NetworkStream(near);
        byte[] record = new byte[RecordBytes];
        double median = MedianMs(_ =>
        {
            stream.Write(record);
            stream.ReadExactly(record);
        });
        near.Shutdown(SocketShutdown.Send);
        echo.Join();
        return median;
    }

    private static double MedianMs(Action<int> step)
    {
        var times = new List<double>();
        long begun = Stopwatch.GetTimestamp();
        for (long last = begun; times.Count < RecordsMax && Stopwatch.GetElapsedTime(begun, last) < Duration; last = Stopwatch.GetTimestamp())
        {
            step(times.Count);
            times.Add(Stopwatch.GetElapsedTime(last).TotalMilliseconds);
        }

        return times.Order().ElementAt(times.Count / 2);
    }
}
