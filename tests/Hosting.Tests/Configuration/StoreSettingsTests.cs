using DEngine.Configuration;

namespace DEngine.Hosting.Tests.Configuration;

public sealed class StoreSettingsTests : IDisposable
{
    private readonly ConfigurationDirectory _place = new();

    public void Dispose() => _place.Dispose();

    [Fact]
    public void By_default_history_is_bounded_by_age_and_bytes_and_there_is_no_quota() =>
        Assert.Equal((60, 64L << 20, 0, 0), ValuesOf(_place.Options(_place.Cluster())));

    [Fact]
    public void File_and_environment_set_the_bounds()
    {
        string file = _place.Cluster("[store]\nkeep_minutes = 0\nkeep_bytes = 1024\nkeep_revisions = 7");
        DEngineOptions? options = _place.Load(file, new Dictionary<string, string> { ["DENGINE__STORE__MAX_BYTES"] = "8_000_000_000" }).Options;
        Assert.Equal((0, 1024, 7, 8_000_000_000), ValuesOf(options!));
    }

    [Fact]
    public void A_negative_bound_is_a_mistake() => Assert.Equal(
        ["n1.toml:8: store.keep_minutes: found -1, allowed: 0 to 5256000 minutes"], _place.Errors(_place.Cluster("[store]\nkeep_minutes = -1")));

    private static (long, long, long, long) ValuesOf(DEngineOptions options) =>
        (options.Store.KeepMinutes, options.Store.KeepBytes, options.Store.KeepRevisions, options.Store.MaxBytes);
}
