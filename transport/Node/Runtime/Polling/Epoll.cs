using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Runtime.Polling;

/// <summary>Linux's epoll, edge-triggered, with an eventfd by which any thread ends a wait.</summary>
internal sealed partial class Epoll : IDisposable
{
    public const uint Readable = 0x1;
    public const uint Writable = 0x4;

    /// <summary>An error, or the other side has closed.</summary>
    public const uint Ended = 0x8 | 0x10 | 0x2000;

    private const uint EdgeTriggered = 1u << 31;
    private const int CloseOnExec = 0x80000;
    private const int AddOperation = 1, DeleteOperation = 2;
    private const int Interrupted = 4;
    private const int EventsMax = 256;

    /// <summary>The kernel packs <c>epoll_event</c> on x86 only.</summary>
    private static readonly int EventBytes = RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.X86 ? 12 : 16;

    /// <summary>The runtime makes its polls with the first socket that waits, which a node's listener is, and never closes them.</summary>
    private static readonly Lazy<SafeFileHandle[]> PollsOfProcess = new(FindPolls);

    private readonly SafeFileHandle _poll = new(Create(CloseOnExec), ownsHandle: true);
    private readonly SafeFileHandle _alarm = new(CreateEventFd(0, CloseOnExec), ownsHandle: true);
    private readonly byte[] _events = new byte[EventsMax * EventBytes];

    /// <summary>Null: this is not Linux, or it has no descriptors left.</summary>
    public static Epoll? TryCreate()
    {
        if (!OperatingSystem.IsLinux()) return null;
        var epoll = new Epoll();
        if (!epoll._poll.IsInvalid && !epoll._alarm.IsInvalid && epoll.TryAdd(epoll._alarm, Readable, id: 0)) return epoll;
        epoll.Dispose();
        return null;
    }

    /// <summary>
    /// Reports the socket under this id, which is not 0, until it is closed. A socket that has ever waited, as in a handshake, stays in the runtime's poll, where
    /// each packet wakes two threads for nothing. The runtime has no call that ends this, so it is taken out here, and must not wait there again.
    /// </summary>
    public bool TryAdd(Socket socket, long id)
    {
        if (!TryAdd(socket.SafeHandle, Readable | Writable | Ended, id)) return false;
        foreach (SafeFileHandle other in PollsOfProcess.Value)
        {
            // It fails for all polls that do not have the socket.
            if (other.DangerousGetHandle() != _poll.DangerousGetHandle()) _ = Control(other, DeleteOperation, socket.SafeHandle, pollEvent: []);
        }

        return true;
    }

    /// <summary>Waits for events, at most that long; how many there are. One thread.</summary>
    public int Wait(TimeSpan time)
    {
        if (time.Ticks % TimeSpan.TicksPerMillisecond != 0 && WaitUntilReady(time) is >= 0 and var ready) return ready == 0 ? 0 : Wait(TimeSpan.Zero);
        int count = Wait(_poll, _events, EventsMax, (int)Math.Ceiling(time.TotalMilliseconds));
        if (count < 0 && Marshal.GetLastPInvokeError() != Interrupted) throw new IOException($"epoll_wait failed: {Marshal.GetLastPInvokeErrorMessage()}");
        return Math.Max(count, 0);
    }

    /// <summary>An event of the last wait; id 0 is <see cref="Interrupt"/>.</summary>
    public (long Id, uint Events) EventAt(int index)
    {
        ReadOnlySpan<byte> bytes = _events.AsSpan(index * EventBytes, EventBytes);
        return (MemoryMarshal.Read<long>(bytes[^sizeof(long)..]), MemoryMarshal.Read<uint>(bytes));
    }

    /// <summary>Ends the present or the next wait. Each write is an edge, so the counter is never read. Any thread.</summary>
    public void Interrupt()
    {
        try
        {
            _ = Write(_alarm, 1, sizeof(ulong));
        }
        catch (ObjectDisposedException)
        {
            // No wait is left to end.
        }
    }

    public void Dispose()
    {
        _poll.Dispose();
        _alarm.Dispose();
    }

    private static SafeFileHandle[] FindPolls()
    {
        try
        {
            return [.. new DirectoryInfo("/proc/self/fd").GetFileSystemInfos().Where(static link => link.LinkTarget == "anon_inode:[eventpoll]")
                .Select(static link => new SafeFileHandle(int.Parse(link.Name, CultureInfo.InvariantCulture), ownsHandle: false))];
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>
    /// Waits for a time that is no whole number of milliseconds, which <c>epoll_wait</c> cannot do. <c>epoll_pwait2</c> could, but old kernels lack it, and some
    /// sandboxes end a process that calls it. The poll is closed by the thread that waits, so its descriptor stays valid here.
    /// </summary>
    /// <returns>1: there are events. 0: the time is over. Below 0: the call failed or was interrupted.</returns>
    private int WaitUntilReady(TimeSpan time)
    {
        (long seconds, long ticks) = Math.DivRem(time.Ticks, TimeSpan.TicksPerSecond);
        var request = new PollRequest((int)_poll.DangerousGetHandle(), (short)Readable, ReturnedEvents: 0);
        return Poll(ref request, count: 1, [(nint)seconds, (nint)(ticks * TimeSpan.NanosecondsPerTick)], signalMask: 0);
    }

    private bool TryAdd(SafeHandle descriptor, uint events, long id)
    {
        Span<byte> bytes = stackalloc byte[EventBytes];
        MemoryMarshal.Write(bytes, events | EdgeTriggered);
        MemoryMarshal.Write(bytes[^sizeof(long)..], id);
        return Control(_poll, AddOperation, descriptor, bytes) == 0;
    }

    [LibraryImport("libc", EntryPoint = "epoll_create1")]
    private static partial int Create(int flags);

    [LibraryImport("libc", EntryPoint = "eventfd")]
    private static partial int CreateEventFd(uint initial, int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl")]
    private static partial int Control(SafeHandle poll, int operation, SafeHandle descriptor, ReadOnlySpan<byte> pollEvent);

    [LibraryImport("libc", EntryPoint = "epoll_wait", SetLastError = true)]
    private static partial int Wait(SafeHandle poll, Span<byte> events, int eventsMax, int milliseconds);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(SafeHandle descriptor, in ulong value, nuint bytes);

    [LibraryImport("libc", EntryPoint = "ppoll")]
    private static partial int Poll(ref PollRequest request, nuint count, ReadOnlySpan<nint> timeout, nint signalMask);

    /// <summary>The C library's <c>pollfd</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct PollRequest(int Descriptor, short Events, short ReturnedEvents);
}
