using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using DEngine.Server.CommandLine.Access;
using DEngine.Server.CommandLine.Certificates;
using DEngine.Server.CommandLine.Cluster;
using DEngine.Server.CommandLine.Shared;
using DEngine.Tls;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>Holds a lock while another program runs. It handles signals itself, because it has to outlive that program.</summary>
internal sealed class LockCommand(Terminal terminal)
{
    /// <summary>The exit codes that shells use for these failures.</summary>
    private const int CannotRun = 126, NotFound = 127;

    private const int NoSuchFile = 2;

    private const string Description = """
        Run a command while holding a lock
        The command's environment has DENGINE_LOCK_KEY and DENGINE_LOCK_FENCING_NUMBER (the fencing token).
        dengine exits with the command's exit code. If the lock is lost, the command is killed (exit code 3).
        Signals are forwarded to the command, and the lock is held until the command exits.
        dengine waits indefinitely for the lock, unless --timeout is specified (exit code 1 if it expires).
        """;

    private readonly ClientOptions _options = new(terminal, oneNode: false, withoutTimeout: "dengine waits indefinitely for the lock");
    private readonly Argument<string> _name = new("NAME") { Description = "The name of the lock; its keys begin with NAME/" };

    private readonly Argument<string[]> _command = new("COMMAND")
    {
        Description = "A program and its arguments; put -- before it if it has options",
        Arity = ArgumentArity.OneOrMore,
    };

    private readonly Option<double> _timeToLive = new("--ttl")
    {
        Description = "The TTL of the lock: how long it remains held if this process dies",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => 10,
        CustomParser = ClientOptions.ParseSeconds,
    };

    private readonly Option<bool> _keepPassword = new("--keep-password")
    {
        Description = "Pass DENGINE_PASSWORD, DENGINE_KEY_PASSWORD and any password in DENGINE_USER to the command. "
            + "Use this if the command runs dengine itself",
    };

    /// <summary>Whether Ctrl+C ended the command.</summary>
    private bool _wasInterrupted;

    public Command Build()
    {
        Command command = new("lock", Description) { _name, _command, _timeToLive, _keepPassword };
        _options.AddTo(command);
        command.SetAction((parsed, _) => RunAsync(parsed));
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed)
    {
        if (!OperatingSystem.IsWindows()) Signals.KeepExitCodes();
        int exitCode = await ConnectAndRunAsync(parsed).ConfigureAwait(false);
        if (_wasInterrupted)
        {
            // A shell continues its script unless SIGINT itself terminated this process. The delay lets the runtime restore the terminal first, on another
            // thread.
            Signals.Send([Environment.ProcessId], Signals.Interrupt);
            await Task.Delay(TimeSpan.FromSeconds(1)).ConfigureAwait(false);
        }

        return exitCode;
    }

    private async Task<int> ConnectAndRunAsync(ParseResult parsed)
    {
        string name = parsed.GetRequiredValue(_name);
        if (parsed.GetRequiredValue(_command)[0].Length == 0)
            return Fail(parsed, ExitCode.UsageError, ErrorCodes.InvalidRequest, "lock: COMMAND is empty; specify a program to run");

        DEngineClient client;
        try
        {
            client = _options.Connect(parsed);
        }
        catch (CommandFailedException e)
        {
            return Fail(parsed, e.ExitCode, "failed", e.Message);
        }

        using SignalQueue signals = new();
        signals.Catch(Signals.Ending);
        await using (client.ConfigureAwait(false))
        {
            using CancellationTokenSource giveUp = new();
            Task<int> running = LockAndRunAsync(client, name, parsed, signals, giveUp.Token);

            // Once the command runs, the token has no effect.
            if (await Task.WhenAny(running, signals.Arrived.WaitToReadAsync().AsTask()).ConfigureAwait(false) != running)
                await giveUp.CancelAsync().ConfigureAwait(false);
            try
            {
                return await running.ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                return giveUp.IsCancellationRequested
                    ? Fail(parsed, ExitCode.Unreachable, "interrupted",
                        $"interrupted while waiting for the lock {ScreenText.Quote(name)}. The command was not run.")
                    : Fail(parsed, ExitCode.No, "timeout", $"the lock {ScreenText.Quote(name)} was not acquired within --timeout. The command was not run.");
            }
            catch (Win32Exception e)
            {
                return Fail(parsed, CannotRun, "failed", $"the lock supervisor process cannot be started: {e.Message}. The command was not run.");
            }
            catch (DEngineException e)
            {
                int exitCode = e.Code == ErrorCodes.UpgradeRequired ? ExitCode.No
                    : e is InvalidRequestException or UnauthenticatedException or PermissionDeniedException ? ExitCode.UsageError : ExitCode.Unreachable;
                return Fail(parsed, exitCode, e.Code, $"{e.Message} The command was not run.");
            }
        }
    }

    private async Task<int> LockAndRunAsync(DEngineClient client, string name, ParseResult parsed, SignalQueue signals, CancellationToken cancellationToken)
    {
        using SupervisorLink? supervisor = OperatingSystem.IsWindows() ? null : new SupervisorLink();

        // The lease is acquired first, so that an unresponsive cluster is not reported as a lock that is already held.
        KeyLease lease = await client.LeaseAsync(TimeSpan.FromSeconds(parsed.GetValue(_timeToLive)), cancellationToken).ConfigureAwait(false);
        await using (lease.ConfigureAwait(false))
        {
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            waiting.CancelAfter(_options.GivenTimeout(parsed) ?? Timeout.InfiniteTimeSpan);

            // Revoking the lease releases the lock.
            KeyLock held = await client.LockAsync(name, new KeyLockOptions { Lease = lease }, waiting.Token).ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
            return await RunCommandAsync(supervisor, lease, held, parsed, signals).ConfigureAwait(false);
        }
    }

    private async Task<int> RunCommandAsync(SupervisorLink? supervisor, KeyLease lease, KeyLock held, ParseResult parsed, SignalQueue signals)
    {
        string[] words = parsed.GetRequiredValue(_command);
        ProcessStartInfo start = new(words[0], words[1..]);
        start.Environment["DENGINE_LOCK_KEY"] = held.Key;
        start.Environment["DENGINE_LOCK_FENCING_NUMBER"] = held.FencingNumber.ToString(CultureInfo.InvariantCulture);
        SecretArgument.RemoveFrom(start.Environment);
        if (!parsed.GetValue(_keepPassword))
        {
            CredentialArguments.RemovePassword(start.Environment);
            _ = start.Environment.Remove(KeyPassword.Variable);
        }

        int? exitCode;
        try
        {
            if (supervisor is null) exitCode = await RunUnsupervisedAsync(start, held.Lost).ConfigureAwait(false);
            else
            {
                using Job job = new(supervisor, signals, held.Lost);
                exitCode = await job.RunAsync(words, JobEnvironment.Of(start.Environment), lease).ConfigureAwait(false);
                _wasInterrupted = job.WasInterrupted && exitCode == Signals.ExitCodeBase + Signals.Interrupt;
            }
        }
        catch (Win32Exception e)
        {
            string reason = e.NativeErrorCode == 0 ? e.Message : Marshal.GetPInvokeErrorMessage(e.NativeErrorCode);
            return Fail(parsed, e.NativeErrorCode == NoSuchFile ? NotFound : CannotRun, "failed", $"{ScreenText.Quote(words[0])} cannot be run: {reason}");
        }

        const string Advice = "Check how far the command got before you run it again.";
        if (supervisor is { HasDied: true })
            return Fail(parsed, ExitCode.Unreachable, "failed",
                $"the command was killed because its supervisor process died (code {supervisor.ExitCode}). {Advice}");
        return exitCode ?? Fail(parsed, ExitCode.Unreachable, ErrorCodes.LockLost,
            $"the lock {ScreenText.Quote(parsed.GetRequiredValue(_name))} was lost, and the command was terminated: the lock's key was deleted, "
            + $"the cluster did not respond within --ttl, or this process was suspended for too long. {Advice}");
    }

    /// <summary>Runs the command without a supervisor. This is used on Windows, where the console itself delivers Ctrl+C to the command.</summary>
    /// <returns>The command's exit code, or null if the lock was lost and the command was killed.</returns>
    private static async Task<int?> RunUnsupervisedAsync(ProcessStartInfo start, CancellationToken lost)
    {
        using Process command = Process.Start(start)!;
        using (lost.Register(() => ProcessTree.KillUnlisted(command.Id))) await command.WaitForExitAsync(CancellationToken.None).ConfigureAwait(false);
        return lost.IsCancellationRequested ? null : command.ExitCode;
    }

    private int Fail(ParseResult parsed, int exitCode, string code, string message)
    {
        if (_options.IsJson(parsed))
            terminal.Out.WriteLine(JsonSerializer.Serialize(new ErrorResponseBody(code, message, null), ApiJson.Default.ErrorResponseBody));
        return terminal.Fail(exitCode, message);
    }
}
