using System.Globalization;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Receives the rows of the statements of one call.</summary>
internal abstract class RowHandler
{
    /// <summary>Gets whether the rows must come from a reader. Otherwise, they can come through either method.</summary>
    public virtual bool NeedsReader => true;

    public abstract void Read(SqliteDataReader row);

    public virtual void Read(sqlite3_stmt row) => throw new NotSupportedException("This handler needs a reader.");

    /// <summary>Called when a statement has run to its end without a reader.</summary>
    public virtual void OnCompleted(sqlite3_stmt statement)
    {
    }

    /// <summary>Converts every row.</summary>
    internal sealed class All<T>(Func<SqliteDataReader, T> map) : RowHandler
    {
        public List<T> Rows { get; } = [];

        public override void Read(SqliteDataReader row) => Rows.Add(map(row));
    }

    /// <summary>Keeps the first column of the first row. It reads integers, such as the ID from RETURNING, without a reader.</summary>
    internal sealed class Scalar<T>(RuleSet rules) : RowHandler
    {
        private static readonly Type? EnumType = (Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T)) is { IsEnum: true } type ? type : null;

        /// <summary>The text that SQLite converts to the type without ignoring a part of it, or null if the type is not one that SQLite converts to.</summary>
        private static readonly NumberStyles? NumberStyle = Type.GetTypeCode(Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T)) switch
        {
            TypeCode.Single or TypeCode.Double => NumberStyles.Float,
            TypeCode.Boolean or (>= TypeCode.SByte and <= TypeCode.UInt64) when EnumType is null => NumberStyles.Integer | NumberStyles.AllowDecimalPoint,
            _ => null,
        };

        private bool _hasRow;

        public T? Value { get; private set; }

        public override bool NeedsReader => typeof(T) != typeof(long) && typeof(T) != typeof(int);

        public override void Read(SqliteDataReader row)
        {
            if (!_hasRow) VerifyNumber(row.Handle!);
            if (!_hasRow && !row.IsDBNull(0)) Value = EnumType is not null && rules.ConvertsEnums ? (T)ReadEnum(row, EnumType) : row.GetFieldValue<T>(0);
            _hasRow = true;
        }

        public override void Read(sqlite3_stmt row)
        {
            if (_hasRow) return;
            VerifyNumber(row);
            long number = raw.sqlite3_column_int64(row, 0);
            Value = typeof(T) == typeof(long) ? (T)(object)number : (T)(object)checked((int)number);
            _hasRow = true;
        }

        /// <summary>Microsoft.Data.Sqlite would read the name of a member as 0, and cannot return a nullable enum.</summary>
        private static object ReadEnum(SqliteDataReader row, Type type) =>
            row.GetValue(0) is string name ? Enum.Parse(type, name, ignoreCase: true) : Enum.ToObject(type, row.GetInt64(0));

        private void VerifyNumber(sqlite3_stmt row)
        {
            if (!rules.VerifiesNumbers || NumberStyle is not { } style || raw.sqlite3_column_type(row, 0) is not (raw.SQLITE_TEXT or raw.SQLITE_BLOB)) return;

            // Asking for the bytes of a text does not change its type. .NET also parses "NaN" and "Infinity", which SQLite reads as 0.
            if (raw.sqlite3_column_type(row, 0) == raw.SQLITE_TEXT
                && double.TryParse(raw.sqlite3_column_blob(row, 0), style, CultureInfo.InvariantCulture, out double number) && double.IsFinite(number)) return;
            throw new InvalidCastException(
                $"ExecuteScalar cannot convert the value to {(Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T)).Name}, because it is a blob, or text that is "
                + "not such a number. Read it as another type, or use CAST in the SQL.");
        }
    }
}
