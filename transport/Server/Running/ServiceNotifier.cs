using System.Net.Sockets;
using System.Text;

namespace DEngine.Server.Running;

/// <summary>Reports the state of a Type=notify service to systemd (sd_notify). Each report is one datagram to the socket that NOTIFY_SOCKET names.</summary>
internal sealed partial class ServiceNotifier(string address, ILogger log)
{
    private const int SendTimeoutMs = 1000;

    /// <summary>Creates a notifier, or returns null if NOTIFY_SOCKET is not set.</summary>
    public static ServiceNotifier? FromEnvironment(Func<string, string?> variable, ILogger log) =>
        variable("NOTIFY_SOCKET") is { Length: > 0 } address ? new(address, log) : null;

    /// <summary>
    /// Reports that startup is complete when the node is ready, or when an election should have finished. A node that has no quorum, or is waiting for an
    /// operator, must not be killed for taking too long to start.
    /// </summary>
    /// <param name="engine">The engine, which has already loaded its data.</param>
    /// <param name="ending">Completes when the node has to stop; nothing is reported then.</param>
    public async Task ReportStartAsync(EmbeddedEngine engine, Task ending)
    {
        using CancellationTokenSource timeoutSource = new(engine.Parts.View.LeaderlessWatchTimeout);
        Task waiting = engine.WaitReadyAsync(timeoutSource.Token);
        _ = await Task.WhenAny(waiting, ending).ConfigureAwait(false);
        await timeoutSource.CancelAsync().ConfigureAwait(false);
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!ending.IsCompleted) Send("READY=1");
    }

    public void ReportStop() => Send("STOPPING=1");

    [LoggerMessage(Level = LogLevel.Warning, Message = "failed to send {State} to the service manager at {Address} (NOTIFY_SOCKET): {Reason}")]
    private static partial void LogUnsent(ILogger logger, string state, string address, string reason);

    private void Send(string state)
    {
        try
        {
            using Socket socket = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified) { SendTimeout = SendTimeoutMs };

            // @ stands for the zero byte with which the name of an abstract socket begins.
            socket.Connect(new UnixDomainSocketEndPoint(address is ['@', .. var name] ? $"\0{name}" : address));
            _ = socket.Send(Encoding.ASCII.GetBytes(state));
        }
        catch (Exception error) when (error is SocketException or ArgumentException or PlatformNotSupportedException)
        {
            LogUnsent(log, state, address, error.Message);
        }
    }
}
