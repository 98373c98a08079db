using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Runtime.Polling;

/// <summary>Wraps Linux's epoll in edge-triggered mode, with an eventfd through which any thread can interrupt a wait.</summary>
internal sealed partial class Epoll : IDisposable
{
    public const uint Readable = 0x1;
    public const uint Writable = 0x4;

    /// <summary>An error occurred, or the remote side closed the connection.</summary>
    public const uint Ended = 0x8 | 0x10 | 0x2000;

    private const uint EdgeTriggered = 1u << 31;
    private const int CloseOnExec = 0x80000;
    private const int AddOperation = 1, DeleteOperation = 2;
    private const int Interrupted = 4;
    private const int EventsMax = 256;

    /// <summary>The kernel packs <c>epoll_event</c> on x86 only.</summary>
    private static readonly int EventBytes = RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.X86 ? 12 : 16;

    /// <summary>
    /// The epoll instances of this process. The runtime creates its own when the first socket waits, as a node's listener does, and never closes them.
    /// </summary>
    private static readonly Lazy<SafeFileHandle[]> PollsOfProcess = new(FindPolls);

    private readonly SafeFileHandle _poll = new(Create(CloseOnExec), ownsHandle: true);
    private readonly SafeFileHandle _alarm = new(CreateEventFd(0, CloseOnExec), ownsHandle: true);
    private readonly byte[] _events = new byte[EventsMax * EventBytes];

    /// <summary>Creates an instance, or returns null if this is not Linux or no file descriptors are left.</summary>
    public static Epoll? TryCreate()
    {
        if (!OperatingSystem.IsLinux()) return null;
        var epoll = new Epoll();
        if (!epoll._poll.IsInvalid && !epoll._alarm.IsInvalid && epoll.TryAdd(epoll._alarm, Readable, id: 0)) return epoll;
        epoll.Dispose();
        return null;
    }

    /// <summary>
    /// Registers the socket under the given nonzero ID until it is closed. A socket that has ever waited, for example in a handshake, stays in the runtime's
    /// epoll instance, where each packet needlessly wakes two threads. The runtime has no API to unregister it, so it is removed here, and must not wait
    /// through the runtime again.
    /// </summary>
    public bool TryAdd(Socket socket, long id)
    {
        if (!TryAdd(socket.SafeHandle, Readable | Writable | Ended, id)) return false;
        foreach (SafeFileHandle other in PollsOfProcess.Value)
        {
            // This fails for every epoll instance that does not contain the socket.
            if (other.DangerousGetHandle() != _poll.DangerousGetHandle()) _ = Control(other, DeleteOperation, socket.SafeHandle, pollEvent: []);
        }

        return true;
    }

    /// <summary>Waits for events for at most the given time, and returns their number. Only one thread may call it.</summary>
    public int Wait(TimeSpan time)
    {
        if (time.Ticks % TimeSpan.TicksPerMillisecond != 0 && WaitUntilReady(time) is >= 0 and var ready) return ready == 0 ? 0 : Wait(TimeSpan.Zero);
        int count = Wait(_poll, _events, EventsMax, (int)Math.Ceiling(time.TotalMilliseconds));
        if (count < 0 && Marshal.GetLastPInvokeError() != Interrupted) throw new IOException($"epoll_wait failed: {Marshal.GetLastPInvokeErrorMessage()}");
        return Math.Max(count, 0);
    }

    /// <summary>Returns an event of the last wait. ID 0 means that <see cref="Interrupt"/> was called.</summary>
    public (long Id, uint Events) EventAt(int index)
    {
        ReadOnlySpan<byte> bytes = _events.AsSpan(index * EventBytes, EventBytes);
        return (MemoryMarshal.Read<long>(bytes[^sizeof(long)..]), MemoryMarshal.Read<uint>(bytes));
    }

    /// <summary>Ends the current or the next wait. Each write triggers an edge, so the eventfd's counter never needs to be read. Thread-safe.</summary>
    public void Interrupt()
    {
        try
        {
            _ = Write(_alarm, 1, sizeof(ulong));
        }
        catch (ObjectDisposedException)
        {
            // The instance is disposed, so there is no wait to interrupt.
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
    /// Waits for a time that is not a whole number of milliseconds, which <c>epoll_wait</c> cannot do. <c>epoll_pwait2</c> could, but old kernels lack it, and
    /// some sandboxes kill a process that calls it. The waiting thread is also the one that closes the epoll instance, so its descriptor stays valid here.
    /// </summary>
    /// <returns>1 if there are events, 0 on a timeout, or a negative number if the call failed or was interrupted.</returns>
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
