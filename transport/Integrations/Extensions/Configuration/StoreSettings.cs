using Microsoft.Extensions.Configuration;

namespace DEngine.Extensions.Configuration;

/// <summary>The settings of one revision. They are replaced as a whole, so a transaction is one reload.</summary>
internal class StoreSettings : ConfigurationProvider
{
    /// <param name="stored">
    /// The stored settings. They are sorted so that, of two keys that differ only in case or separator, all instances choose the same one.
    /// </param>
    public void Publish(SortedDictionary<string, string> stored)
    {
        var next = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach ((string key, string value) in stored) next[key.Replace('/', ':')] = value;
        if (next.Count == Data.Count && next.All(Data.Contains)) return;
        Data = next;
        OnReload();
    }
}
