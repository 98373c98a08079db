using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.Extensions.DataProtection;

/// <summary>
/// Reloads the key ring when it changes, because the framework caches it for a day. Instances that start together with an empty key ring each create a key, and
/// could otherwise reject each other's cookies for that long.
/// </summary>
internal sealed class KeyRingWatcher(KeyRingRepository repository, IKeyManager keys, IDataProtectionProvider protection, ILogger<KeyRingWatcher> log)
    : BackgroundService
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(5);

    private string _revocations = "";

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (keys is not ExpiringKeyManager manager) return;
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                await foreach (WatchBatch _ in repository.WatchAsync(stoppingToken).ConfigureAwait(false))
                    await ReloadAsync(manager, stoppingToken).ConfigureAwait(false);
            }
            catch (Exception error)
            {
                if (stoppingToken.IsCancellationRequested) return;
                log.LogWarning("Failed to watch the key ring in DEngine; retrying: {Reason}", error.GetBaseException().Message);
                await Task.Delay(PauseAfterFailure, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>
    /// Expires the key ring, and triggers its reload. The call that starts a load is still served from the old key ring, so it should not be a user's call. An
    /// earlier load may have to finish first.
    /// </summary>
    private async Task ReloadAsync(ExpiringKeyManager manager, CancellationToken stoppingToken)
    {
        for (bool isFirst = true; await Task.Run(() => TryExpire(manager), stoppingToken).ConfigureAwait(false) is { } failure; isFirst = false)
        {
            if (isFirst) log.LogWarning("Failed to read the key ring in DEngine; retrying: {Reason}", failure.Message);
            await Task.Delay(TransientErrors.RetryDelay, stoppingToken).ConfigureAwait(false);
        }

        for (; manager.AwaitsLoad; await Task.Delay(TransientErrors.RetryDelay, stoppingToken).ConfigureAwait(false))
            await Task.Run(() => protection.CreateProtector(nameof(KeyRingWatcher)).Protect([]), stoppingToken).ConfigureAwait(false);
    }

    /// <returns>The transient error if the store is unavailable, or null on success.</returns>
    private DEngineException? TryExpire(ExpiringKeyManager manager)
    {
        try
        {
            if (manager.IsCreatingKeysRepeatedly) ExpireIfRevoked(manager);
            else manager.Expire();
            return null;
        }
        catch (DEngineException error) when (TransientErrors.IsTransientForCurrentRead(error))
        {
            return error;
        }
    }

    /// <summary>Expires the key ring only if its revocations have changed. A load never revokes a key, so these reloads cannot trigger each other.</summary>
    private void ExpireIfRevoked(ExpiringKeyManager manager)
    {
        log.LogWarning("The key ring is reloaded only for revocations, because this instance keeps creating keys. Check that all instances can decrypt each "
            + "other's keys, and that no revocation is dated in the future");
        string revocations = string.Concat(repository.GetAllElements().Where(static element => element.Name == "revocation"));
        if (revocations != _revocations) manager.Expire();
        _revocations = revocations;
    }
}
