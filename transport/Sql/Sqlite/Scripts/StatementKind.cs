namespace DEngine.Sqlite;

/// <summary>What a statement does, as far as the package treats it differently.</summary>
internal enum StatementKind
{
    /// <summary>Reads or writes rows. Anything that the package does not recognize has this kind too, and is left to SQLite and its authorizer.</summary>
    Data,

    /// <summary>Creates or drops an object without computing index entries, generated columns or checks.</summary>
    Schema,

    /// <summary>CREATE INDEX, REINDEX or ALTER TABLE, which can compute index entries, generated columns and checks for the existing rows.</summary>
    Recompute,
    Analyze,

    /// <summary>The BEGIN of a script. It does not run, because the migration is already atomic.</summary>
    Begin,

    /// <summary>The COMMIT of a script, which does not run either.</summary>
    Commit,

    /// <summary>A statement that tools put in their scripts, and that a migration does not need.</summary>
    Redundant,
}
