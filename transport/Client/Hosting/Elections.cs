using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using DEngine.Extensions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>
/// Runs each leader service of an application that has no node, for as long as this instance has won the service's election. Reacting to a lost election needs
/// no thread pool thread.
/// </summary>
internal sealed partial class Elections(IServiceProvider root)
{
    /// <summary>The pause after an error that is not transient. It is longer than a node makes an address wait after failed logins.</summary>
    private static readonly TimeSpan PauseAfterRejection = TimeSpan.FromSeconds(6);

    private readonly ConcurrentDictionary<string, bool> _hung = new();

    /// <summary>The name of a service that did not stop in time and is still running, or null if there is none.</summary>
    public string? Hung => _hung.Keys.FirstOrDefault();

    public async Task SuperviseAsync(LeaderRuns service, CancellationToken hostStopping)
    {
        // ApplicationStopping announces the shutdown before the web server drains, which may take a long time.
        using var stopping =
            CancellationTokenSource.CreateLinkedTokenSource(hostStopping, root.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default);
        CancellationToken stoppingToken = stopping.Token;
        IKeyValueClient store = root.GetStore();
        LeaderServiceOptions options = root.GetRequiredService<IOptions<LeaderServiceOptions>>().Value;
        string folder = options.ElectionPrefix is { } given
            ? KeyNames.Folder(given)
            : KeyNames.Subfolder("leaders/", root.GetRequiredService<IHostEnvironment>().ApplicationName);
        string election = KeyNames.Subfolder(folder, service.Type.ToString()).TrimEnd('/');
        if (!root.GetRequiredService<ServiceFences>().IsClientFenced(new Fence(0))) LogUnfenced(service.Log, service.Type.Name);
        for (Exception? last = null; !stoppingToken.IsCancellationRequested;)
        {
            try
            {
                if (last is null) LogCampaigns(service.Log, service.Type.Name, election);
                KeyLeadership won = await store.CampaignAsync(
                    election, $"{Environment.MachineName} {Environment.ProcessId}",
                    new KeyLockOptions { TimeToLive = options.TimeToLive }, stoppingToken).ConfigureAwait(false);
                last = null;
                await LeadAsync(service, won, options.StopTimeout, stoppingToken).ConfigureAwait(false);
            }
            catch (Exception error) when (error is DEngineException || stoppingToken.IsCancellationRequested)
            {
                if (stoppingToken.IsCancellationRequested) return;
                bool isTransient = TransientErrors.IsTransientForIdempotentWrite(error) || error is KeyLockLostException;
                string reason = error is KeyLockLostException ? "its candidacy in the election expired" : error.Message;
                if (error.GetType() != last?.GetType())
                    LogNotCampaigning(service.Log, isTransient ? LogLevel.Warning : LogLevel.Error, service.Type.Name, election, reason);
                last = error;
                await Task.Delay(isTransient ? LeaderRuns.PauseAfterFailure : PauseAfterRejection, stoppingToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    [LoggerMessage(608, LogLevel.Information, "{Service} is waiting to become the leader in the election \"{Election}\"")]
    private static partial void LogCampaigns(ILogger logger, string service, string election);

    [LoggerMessage(609, LogLevel.Information, "{Service} has stopped on this instance, and another instance may start it")]
    private static partial void LogEnded(ILogger logger, string service);

    [LoggerMessage(610, LogLevel.Information, "{Service} is starting on this instance with fencing token {Number}")]
    private static partial void LogLeads(ILogger logger, string service, long number);

    [LoggerMessage(611, LogLevel.Warning, "{Service} is being canceled, because this instance has lost leadership")]
    private static partial void LogLost(ILogger logger, string service);

    [LoggerMessage(EventId = 612, Message = "{Service} cannot run on this instance yet; retrying to join the election \"{Election}\": {Reason}")]
    private static partial void LogNotCampaigning(ILogger logger, LogLevel level, string service, string election, string reason);

    [LoggerMessage(613, LogLevel.Error,
        "The leader service {Service} did not stop within {Seconds} s after its token was canceled. Another instance may start it now, "
        + "and this instance is unhealthy until the service stops. Restart this process. Then pass the cancellation token to every operation "
        + "that the service awaits, or increase LeaderServiceOptions.StopTimeout")]
    private static partial void LogHangs(ILogger logger, string service, double seconds);

    [LoggerMessage(614, LogLevel.Warning,
        "The writes of {Service} are not fenced, so it can still write after another instance becomes the leader. Register the client with "
        + "AddDEngineClient, and register any IKeyValueClient decorators as transient services after AddLeaderHostedService")]
    private static partial void LogUnfenced(ILogger logger, string service);

    /// <summary>
    /// Runs a service for one tenure. At shutdown, the instance resigns only after the service has stopped or its timeout has expired. A hung service keeps
    /// this instance out of the next election.
    /// </summary>
    private async Task LeadAsync(LeaderRuns service, KeyLeadership won, TimeSpan stopTimeout, CancellationToken stoppingToken)
    {
        string name = service.Type.Name;
        Task ended;
        await using (ConfiguredAsyncDisposable resigning = won.ConfigureAwait(false))
        {
            LogLeads(service.Log, name, won.FencingNumber);
            var over = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using CancellationTokenRegistration losing = won.Lost.Register(() => over.TrySetResult()), stopping =
                stoppingToken.Register(() => over.TrySetResult());
            ended = service.RunUntilAsync(over.Task, new Fence(won.FencingNumber, won)).AsTask();
            await over.Task.ConfigureAwait(false);
            if (won.Lost.IsCancellationRequested) LogLost(service.Log, name);
            await ended.WaitAsync(stopTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!ended.IsCompleted)
        {
            _hung[name] = true;
            LogHangs(service.Log, name, stopTimeout.TotalSeconds);
            await ended.ConfigureAwait(false);
            _hung.TryRemove(name, out _);
        }

        LogEnded(service.Log, name);
    }
}
