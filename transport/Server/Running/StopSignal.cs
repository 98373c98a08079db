using System.Runtime.InteropServices;

namespace DEngine.Server.Running;

/// <summary>
/// Becomes set by SIGINT, SIGTERM or SIGHUP. Further signals change nothing: Ctrl+C reaches a node both from the terminal and from the script that
/// started it, and stopping is bounded in time anyway.
/// </summary>
internal sealed class StopSignal : IDisposable
{
    /// <summary>SIGXFSZ would end the process without a word. Ignored, it leaves a write that fails.</summary>
    private const PosixSignal FileTooLarge = (PosixSignal)25;

    private readonly TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _registrations;

    public StopSignal() => _registrations =
    [
        .. new[] { PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP }.Select(s => PosixSignalRegistration.Create(s, OnSignal)),
        .. OperatingSystem.IsWindows() ? [] : new[] { PosixSignalRegistration.Create(FileTooLarge, context => context.Cancel = true) },
    ];

    public Task Arrived => _arrived.Task;

    public void Dispose()
    {
        foreach (PosixSignalRegistration registration in _registrations)
            registration.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;
        _ = _arrived.TrySetResult();
    }
}
