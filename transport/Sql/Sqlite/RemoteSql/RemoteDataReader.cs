using DEngine.RemoteSql;

namespace DEngine.Sqlite;

/// <summary>Reads a command's results from a remote node. It holds one batch of rows, and fetches the next when the application reaches it.</summary>
internal sealed class RemoteDataReader(RemoteCursor cursor, SqlResponse first, Action onClosed) : ValueDataReader(onClosed)
{
    private static readonly Task<bool> True = Task.FromResult(true);

    private SqlResponse _batch = first;
    private ResultColumn[] _columns = first.Columns;
    private bool _hasRows = first.Rows.Count > 0;
    private int _row = -1;

    public override bool HasRows => !IsClosed && _hasRows;

    public override int RecordsAffected { get; } = first.RecordsAffected;

    protected override ResultColumn[] CurrentColumns => _columns;

    protected override object?[]? CurrentRow => (uint)_row < (uint)_batch.Rows.Count ? _batch.Rows[_row] : null;

    protected override object?[]? SampleRow => _batch.Rows.ElementAtOrDefault(Math.Max(_row, 0));

    public override bool Read() => TryReadInBatch() || ReadAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<bool> ReadAsync(CancellationToken cancellationToken) => cancellationToken.IsCancellationRequested
        ? Task.FromCanceled<bool>(cancellationToken)
        : TryReadInBatch() ? True : ReadAsync(blocks: false, cancellationToken);

    public override bool NextResult() => NextResultAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<bool> NextResultAsync(CancellationToken cancellationToken) => NextResultAsync(blocks: false, cancellationToken);

    private bool TryReadInBatch()
    {
        VerifyOpen();
        return _row < _batch.Rows.Count && ++_row < _batch.Rows.Count;
    }

    private async Task<bool> ReadAsync(bool blocks, CancellationToken cancellationToken)
    {
        if (_batch.Remainder == SqlRemainder.Rows)
            (_batch, _row) = (await cursor.FetchAsync(movesToNextResult: false, blocks, cancellationToken).ConfigureAwait(false), 0);
        return _row < _batch.Rows.Count || (_batch.Failure is { } failure ? throw failure.ToException(cancellationToken) : false);
    }

    private async Task<bool> NextResultAsync(bool blocks, CancellationToken cancellationToken)
    {
        VerifyOpen();

        // The failure has also ended the statements after this one, which must not look as if they had no results.
        if (_batch.Failure is { } earlier) throw earlier.ToException(cancellationToken);
        _batch = _batch.Remainder == SqlRemainder.Nothing
            ? new SqlResponse()
            : await cursor.FetchAsync(movesToNextResult: true, blocks, cancellationToken).ConfigureAwait(false);
        (_columns, _hasRows, _row) = (_batch.Columns, _batch.Rows.Count > 0, -1);
        return _batch is { Failure: { } failure, Rows: [] } ? throw failure.ToException(cancellationToken) : _columns.Length > 0;
    }
}
