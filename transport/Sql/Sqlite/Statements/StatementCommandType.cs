using System.Text.Json;
using DEngine.Protocol.Identity;

namespace DEngine.Sqlite;

/// <summary>Applies a <see cref="StatementList"/>. Its behavior is replicated, so any change to it needs a new feature level.</summary>
internal sealed class StatementCommandType(ListKind kind, Action<StatementList, List<object?>[]> onMigrated) : DatabaseCommandType(NameOf(kind))
{
    /// <summary>The key in <see cref="Exception.Data"/> that holds the position of the failed step, in an exception thrown on this node.</summary>
    public const string StepKey = "DEngine.Step";

    public static IEnumerable<StatementCommandType> CreateAll(Action<StatementList, List<object?>[]> onMigrated) =>
        Enum.GetValues<ListKind>().Select(kind => new StatementCommandType(kind, onMigrated) { Shrinks = kind == ListKind.Delete });

    public static byte[] Write(StatementList list) => CommandFormat.Write(NameOf(list.Kind), StatementListJson.Write(list));

    /// <summary>Reads a command that a remote caller has built.</summary>
    /// <exception cref="JsonException">The bytes are not a list of statements.</exception>
    public static StatementList ReadList(ReadOnlySpan<byte> command)
    {
        bool isCommand = CommandFormat.TryRead(command, out string name, out ReadOnlySpan<byte> json);
        foreach (ListKind known in Enum.GetValues<ListKind>())
        {
            if (isCommand && NameOf(known) == name) return StatementListJson.Read(known, json);
        }

        throw new JsonException("The command is not a list of statements.");
    }

    public override byte[] Write(object command) => Write((StatementList)command);

    public override object Read(ReadOnlySpan<byte> json) => StatementListJson.Read(kind, json);

    public override object ReadReply(ReadOnlySpan<byte> json) => SeriesJson.Read(json);

    public override byte[] Run(DatabaseWriter database, object command, DatabaseContext context, FeatureLevel level)
    {
        if (!RuleSet.Of(level).AcceptsOrdinarySql)
            throw new InvalidOperationException(
                "EF Core needs feature level 0.8. Update every node to a release of the application that has the current DEngine packages and does not "
                + "use the context at startup. Then run `dengine upgrade` (UpgradeAsync), and deploy this release.");
        var list = (StatementList)command;

        // As on plain SQLite, foreign keys are enforced until the script turns them off, which EF Core does to rebuild a table.
        if (kind == ListKind.Schema) database.EnforceForeignKeys(true);
        List<object?>[] series = new ReplicaRun(list, database).Run();
        if (kind == ListKind.Schema) onMigrated(list, series);
        return SeriesJson.Write(series);
    }

    private static string NameOf(ListKind kind) => kind switch
    {
        ListKind.Write => "$sql",
        ListKind.Delete => "$sql-delete",
        _ => $"{CommandFormat.MigrateName}-sql",
    };
}
