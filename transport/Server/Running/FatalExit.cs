using System.Diagnostics;
using System.Runtime.InteropServices;
using DEngine.Server.CommandLine;

namespace DEngine.Server.Running;

/// <summary>
/// Ends the process if the shutdown after a fatal error does not finish in time. That shutdown needs memory, timers and the thread pool, and the error may be
/// that these have failed. So the thread and everything it uses are created in advance, and nothing is allocated after <see cref="Arm"/>.
/// </summary>
internal sealed class FatalExit : IDisposable
{
    /// <summary>The time allowed for the shutdown. It is longer than the sum of the timeouts of an orderly shutdown.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(15);

    private readonly Process _process = Process.GetCurrentProcess();

    /// <summary>
    /// The C library's <c>_exit</c>, or null on Windows. Unlike Environment.Exit, it runs no handlers. Unlike SIGKILL, it also ends the first process of a
    /// container.
    /// </summary>
    private readonly Exit? _exit = !OperatingSystem.IsWindows() && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "_exit", out nint exit)
        ? Marshal.GetDelegateForFunctionPointer<Exit>(exit)
        : null;

    private readonly ManualResetEvent _woken = new(false), _disposed = new(false);
    private readonly Thread _thread;

    public FatalExit()
    {
        _thread = new Thread(Run) { Name = "fatal-exit", IsBackground = true };
        _thread.Start();
    }

    private delegate void Exit(int code);

    /// <summary>Starts the countdown, unless it has already started. Thread-safe.</summary>
    public void Arm()
    {
        try
        {
            _woken.Set();
        }
        catch (ObjectDisposedException)
        {
            // The node has already stopped.
        }
    }

    /// <summary>Cancels the countdown.</summary>
    public void Dispose()
    {
        _disposed.Set();
        _woken.Set();
        _thread.Join();
        _woken.Dispose();
        _disposed.Dispose();
        _process.Dispose();
    }

    private void Run()
    {
        _woken.WaitOne();
        if (_disposed.WaitOne(Limit)) return;
        _exit?.Invoke(ExitCode.Fatal);
        _process.Kill();
    }
}
