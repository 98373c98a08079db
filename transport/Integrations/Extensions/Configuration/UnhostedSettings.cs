namespace DEngine.Extensions.Configuration;

/// <summary>Settings whose follower starts and stops with the configuration instead of with a host.</summary>
internal sealed class UnhostedSettings : StoreSettings, IDisposable
{
    private readonly SettingsFollower _follower;
    private Task? _start;

    public UnhostedSettings(IKeyValueClient store, string folder, DEngineConfigurationOptions options) =>
        _follower = new SettingsFollower(store, folder, options, this);

    public override void Load() => (_start ??= _follower.StartBlocking()).GetAwaiter().GetResult();

    public void Dispose() => _follower.Dispose();
}
