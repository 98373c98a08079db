namespace DEngine.Extensions;

/// <summary>Builds key prefixes so that the keys of one name never fall in the range of another.</summary>
internal static class KeyNames
{
    /// <summary>Ends a prefix with a slash, so that "shop" does not cover "shop2".</summary>
    public static string Folder(string prefix)
    {
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        return prefix.EndsWith('/') ? prefix : prefix + "/";
    }

    /// <summary>Escapes the name's slashes, so that "jobs" does not cover "jobs/7".</summary>
    public static string Subfolder(string folder, string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return folder + name.Replace("%", "%25", StringComparison.Ordinal).Replace("/", "%2F", StringComparison.Ordinal) + "/";
    }
}
