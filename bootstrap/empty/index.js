// This file lets a library require a replaced package that it then never uses.
module.exports = {}
