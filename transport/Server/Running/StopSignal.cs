using System.Runtime.InteropServices;
using DEngine.Storage.Disk;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Server.Running;

/// <summary>
/// Signals that the node should stop, on SIGINT or SIGTERM, and on SIGHUP in a terminal. Further signals have no effect, because Ctrl+C reaches a node both
/// from the terminal and from the script that started it, and the shutdown has a time limit anyway.
/// </summary>
internal sealed class StopSignal : IDisposable
{
    /// <summary>SIGXFSZ, which would terminate the process without a message. When it is ignored, the write fails instead.</summary>
    private const PosixSignal FileTooLarge = (PosixSignal)25;

    /// <summary>
    /// This registration is never disposed, because the runtime handles a signal with a short delay, and by then the failed write may already have stopped the
    /// node.
    /// </summary>
    private static readonly PosixSignalRegistration? IgnoredFileTooLarge =
        OperatingSystem.IsWindows() ? null : PosixSignalRegistration.Create(FileTooLarge, context => context.Cancel = true);

    private readonly TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _registrations;

    /// <summary>
    /// Whether SIGHUP stops the node. In a terminal, it means that the window was closed. A service gets it from log rotation, which needs no action, because
    /// each write reopens the log file.
    /// </summary>
    private readonly bool _stopsOnHangUp = OperatingSystem.IsWindows() || HasTerminal();

    public StopSignal()
    {
        // Forces the initialization of the static field, which happens only when it is used.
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
