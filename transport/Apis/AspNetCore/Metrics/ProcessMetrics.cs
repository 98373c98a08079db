using System.Diagnostics;
using DEngine.Network.Limits;

namespace DEngine.Server.Metrics;

/// <summary>Writes the standard process metrics, under the names that dashboards expect.</summary>
internal static class ProcessMetrics
{
    public static void WriteTo(PrometheusText page)
    {
        using Process self = Process.GetCurrentProcess();
        page.Write("process_cpu_seconds_total", "Total user and system CPU time.", MetricKind.Counter, self.TotalProcessorTime.TotalSeconds);
        page.Write("process_resident_memory_bytes", "Resident memory size in bytes.", MetricKind.Gauge, self.WorkingSet64);
        page.Write("process_start_time_seconds", "Start time of the process, in seconds since the Unix epoch.", MetricKind.Gauge,
            new DateTimeOffset(self.StartTime).ToUnixTimeMilliseconds() / 1_000.0);
        page.Write("process_open_fds", "Open files and connections.", MetricKind.Gauge, self.HandleCount);
        if (DescriptorLimit.Read() is { } limit)
            page.Write("process_max_fds", "Maximum number of open file descriptors.", MetricKind.Gauge, limit);
        page.Write("process_threads", "Number of threads in the process.", MetricKind.Gauge, self.Threads.Count);
        page.Write("dotnet_gc_heap_bytes", "Bytes on the managed heap.", MetricKind.Gauge, GC.GetTotalMemory(forceFullCollection: false));
        page.Write("dotnet_gc_allocated_bytes_total", "Bytes allocated on the managed heap.", MetricKind.Counter, GC.GetTotalAllocatedBytes());
        page.Write("dotnet_gc_collections_total", "Garbage collections of the oldest generation.", MetricKind.Counter, GC.CollectionCount(GC.MaxGeneration));
        page.Write("dotnet_gc_pause_seconds_total", "Total garbage collection pause time.", MetricKind.Counter, GC.GetTotalPauseDuration().TotalSeconds);
        page.Write("dotnet_threadpool_threads", "Number of thread pool threads.", MetricKind.Gauge, ThreadPool.ThreadCount);
        page.Write("dotnet_threadpool_queue_length", "Work items queued for the thread pool.", MetricKind.Gauge, ThreadPool.PendingWorkItemCount);
    }
}
