using System.Runtime.InteropServices;
using DEngine.Storage.Disk;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Server.Running;

/// <summary>
/// Becomes set by SIGINT or SIGTERM, and by SIGHUP in a terminal. Further signals change nothing: Ctrl+C reaches a node both from the terminal and from the
/// script that started it, and stopping is bounded in time anyway.
/// </summary>
internal sealed class StopSignal : IDisposable
{
    /// <summary>SIGXFSZ would end the process without a word. Ignored, it leaves a write that fails.</summary>
    private const PosixSignal FileTooLarge = (PosixSignal)25;

    /// <summary>Never disposed of: the runtime handles a signal a moment later, when the failed write may have ended the node already.</summary>
    private static readonly PosixSignalRegistration? IgnoredFileTooLarge =
        OperatingSystem.IsWindows() ? null : PosixSignalRegistration.Create(FileTooLarge, context => context.Cancel = true);

    private readonly TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _registrations;

    /// <summary>In a terminal SIGHUP says that the window has closed. A service gets it from a rotation of logs, which needs nothing: each write opens the log anew.</summary>
    private readonly bool _stopsOnHangUp = OperatingSystem.IsWindows() || HasTerminal();

    public StopSignal()
    {
        // A static field is initialized only when it is used.
        GC.KeepAlive(IgnoredFileTooLarge);
        _registrations = [.. new[] { PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP }.Select(s => PosixSignalRegistration.Create(s, OnSignal))];
    }

    public Task Arrived => _arrived.Task;

    public void Dispose()
    {
        foreach (PosixSignalRegistration registration in _registrations)
            registration.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;
        if (context.Signal != PosixSignal.SIGHUP || _stopsOnHangUp) _ = _arrived.TrySetResult();
    }

    private static bool HasTerminal()
    {
        using SafeFileHandle terminal = UnixLock.OpenToRead("/dev/tty", out _);
        return !terminal.IsInvalid;
    }
}
