namespace DEngine.Store;

/// <summary>
/// A <see cref="ServiceAccess"/> as the command line, the HTTP API and the audit log write it: <c>all</c>, or a list such as <c>commands,events</c>.
/// </summary>
internal static class ServiceAccessText
{
    public const string Allowed = "commands, queries, events, inspect or all, or a comma-separated list of these";

    private static readonly (ServiceAccess Access, string Name)[] Kinds =
        [(ServiceAccess.Commands, "commands"), (ServiceAccess.Queries, "queries"), (ServiceAccess.Events, "events"), (ServiceAccess.Inspect, "inspect")];

    public static string Of(ServiceAccess access) =>
        access == ServiceAccess.All ? "all" : string.Join(',', Kinds.Where(kind => access.HasFlag(kind.Access)).Select(static kind => kind.Name));

    /// <summary>Parses the text, or returns null if it has a word that is not listed in <see cref="Allowed"/>.</summary>
    public static ServiceAccess? TryParse(string text)
    {
        ServiceAccess access = ServiceAccess.None;
        foreach (string word in text.Split(',', StringSplitOptions.TrimEntries))
        {
            ServiceAccess named = word.Equals("all", StringComparison.OrdinalIgnoreCase) ? ServiceAccess.All
                : Array.Find(Kinds, kind => word.Equals(kind.Name, StringComparison.OrdinalIgnoreCase)).Access;
            if (named == ServiceAccess.None) return null;
            access |= named;
        }

        return access;
    }
}
