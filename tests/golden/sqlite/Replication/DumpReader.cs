using DEngine.Core.StateMachine;

namespace ReplicatedSqlite;

/// <summary>A restore: runs the pieces of a <see cref="DumpWriter"/> on a second database, while the first one still serves.</summary>
internal sealed class DumpReader(Database database) : IStateRestore
{
    private bool _isHandedOver;

    public void Read(ReadOnlySpan<byte> piece)
    {
        using var reader = new BinaryReader(new MemoryStream(piece.ToArray()));
        string sql = reader.ReadString();
        object?[] parameters = new object?[reader.ReadInt32()];
        database.Begin();
        do
        {
            for (int i = 0; i < parameters.Length; i++) parameters[i] = DumpValue.Read(reader);
            database.Run(sql, parameters);
        }
        while (reader.BaseStream.Position < piece.Length);
        database.Commit();
    }

    /// <summary>The caller owns the database from now on.</summary>
    public Database Finish()
    {
        database.BeginServing();
        _isHandedOver = true;
        return database;
    }

    public void Dispose()
    {
        if (!_isHandedOver) database.Dispose();
        _isHandedOver = true;
    }
}
